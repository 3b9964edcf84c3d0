"""Gitea, through its REST API. Both sites use one directory of git repositories, since files do not travel."""

import shutil
from typing import Any

from two_sites.application import CACHE, PASSWORD, Application, credentials
from two_sites.day import Day

CONFIGURATION = """
[database]
DB_TYPE = postgres
HOST = {app.lab.directory}:{app.database.port}
NAME = postgres
USER = app
[server]
HTTP_ADDR = 127.0.0.1
HTTP_PORT = {app.port}
ROOT_URL = {app.url}/
LOCAL_ROOT_URL = {app.url}/
OFFLINE_MODE = true
DISABLE_SSH = true
[repository]
ROOT = {app.lab.directory}/repositories
[security]
INSTALL_LOCK = true
PASSWORD_HASH_ALGO = pbkdf2$1$50
[indexer]
ISSUE_INDEXER_TYPE = db
[cron.update_checker]
ENABLED = false
[log]
LEVEL = Warn
"""
WARD = "/repos/clinic/ward"


class Gitea(Application):
    name = "gitea"

    def configure(self) -> None:
        # Gitea adds its secrets to the file, so it must own it.
        self.run("touch", "app.ini")
        (self.directory / "app.ini").write_text(CONFIGURATION.format(app=self))
        self.environment["GITEA_WORK_DIR"] = str(self.directory)
        # Gitea refuses to run as root, and its user may be unable to read the download.
        self.gitea = (shutil.copy(CACHE / "gitea/bin/gitea", self.directory), f"--config={self.directory}/app.ini")

    def install(self) -> None:
        self.update()
        account = ("--username=chief", f"--password={PASSWORD}", "--email=chief@example.org")
        self.run(*self.gitea, "admin", "user", "create", "--admin", *account)

    def start(self) -> None:
        self.serve(*self.gitea, "web")

    def update(self) -> None:
        self.run(*self.gitea, "migrate")

    def __call__(self, method: str, path: str, user: str = "chief", /, **body: object) -> Any:
        return self.request_json(method, f"/api/v1{path}", body, credentials(user, PASSWORD))

    def add_user(self, name: str) -> None:
        email = f"{name}@{self.site}.example.org"
        self("POST", "/admin/users", username=name, email=email, password=PASSWORD, must_change_password=False)

    def notes(self) -> list[str]:
        return [comment["body"] for comment in self("GET", f"{WARD}/issues/1/comments")]


class GiteaDay(Day[Gitea]):
    application = Gitea

    def prepare(self) -> None:
        hub = self.hub
        hub("POST", "/orgs", username="clinic")
        hub("POST", "/orgs/clinic/repos", name="ward", auto_init=True)
        rights = {"permission": "write", "units": ["repo.code", "repo.issues"], "includes_all_repositories": True}
        self.team = hub("POST", "/orgs/clinic/teams", name="nurses", **rights)["id"]
        self.label = hub("POST", f"{WARD}/labels", name="urgent", color="#ff0000")["id"]
        self.milestone = hub("POST", f"{WARD}/milestones", title="spring")["id"]
        hub("POST", f"{WARD}/issues", title="diary")
        # The title of each issue, with the number that its author was shown.
        self.issues = {"diary": 1}
        self.pulls: dict[str, int] = {}

    def work(self, app: Gitea, task: str) -> None:
        app.add_user(task)
        app("PUT", f"/teams/{self.team}/members/{task}")
        app("PUT", "/user/starred/clinic/ward", task)
        app("PUT", "/user/following/chief", task)
        self.earlier_notes[task] = app.notes()
        app("POST", f"{WARD}/issues/1/comments", task, body=task)
        app("POST", f"{WARD}/issues/1/times", task, time=60)
        for title in (f"open {task}", f"done {task}"):
            issue = app("POST", f"{WARD}/issues", task, title=title, labels=[self.label], milestone=self.milestone)
            self.issues[title] = issue["number"]
        app("PATCH", f"{WARD}/issues/{issue['number']}", task, state="closed")
        app("POST", "/user/repos", name=task, auto_init=True)
        app("POST", f"/repos/chief/{task}/contents/plan", content="cGxhbg==", new_branch="plan")
        self.pulls[task] = app("POST", f"/repos/chief/{task}/pulls", title=task, head="plan", base="main")["number"]

    def judge(self, app: Gitea) -> None:
        tasks = len(self.tasks)
        issues = app("GET", f"{WARD}/issues?state=all&limit=50")
        self.expect_distinct(app, "numbers of issues", list(self.issues.values()))
        self.expect(app, "issues", {issue["title"]: issue["number"] for issue in issues}, self.issues)
        self.expect_notes_in_order(app, app.notes())
        self.expect(app, "comments", app("GET", f"{WARD}/issues/1")["comments"], tasks)
        self.expect(app, "seconds", sum(entry["time"] for entry in app("GET", f"{WARD}/times?limit=50")), 60 * tasks)
        ward = app("GET", WARD)
        self.expect(app, "open issues", ward["open_issues_count"], tasks + 1)
        self.expect(app, "stars", ward["stars_count"], tasks)
        self.expect(app, "watchers", ward["watchers_count"], len(app("GET", f"{WARD}/subscribers")))
        self.expect(app, "followers", app("GET", "/user")["followers_count"], tasks)
        milestone = app("GET", f"{WARD}/milestones/{self.milestone}")
        self.expect(app, "milestone", (milestone["open_issues"], milestone["closed_issues"]), (tasks, tasks))
        self.expect_each_task(app, "team", (user["login"] for user in app("GET", f"/teams/{self.team}/members")))
        self.expect_each_task(app, "writers", (t for t in self.tasks if app("GET", WARD, t)["permissions"]["push"]))
        found = app("GET", f"{WARD}/issues?q=open&labels=urgent")
        self.expect_each_task(app, "search", (issue["title"].removeprefix("open ") for issue in found))
        for title, number in self.issues.items():
            self.expect(app, f"issue {number}", app("GET", f"{WARD}/issues/{number}")["title"], title)
        for task, number in self.pulls.items():
            self.expect(app, "pull request", app("GET", f"/repos/chief/{task}/issues/{number}")["title"], task)

    def hand_over(self) -> None:
        for app, other, task in ((self.hub, self.branch, "branch1"), (self.branch, self.hub, "hub2")):
            issue = f"{WARD}/issues/{self.issues[f'open {task}']}"
            app("PATCH", issue, assignees=["chief"])
            numbers = [self.pulls[task], app("POST", f"/repos/chief/{task}/issues", title="review")["number"]]
            self.sites.sync()
            numbers.append(other("POST", f"/repos/chief/{task}/issues", title="answer")["number"])
            self.expect_distinct(app, "numbers in a new repository", numbers)
            self.expect(other, "assignee", other("GET", issue)["assignee"]["login"], "chief")

    def conflict(self) -> None:
        doomed = f"{WARD}/issues/{self.issues['done hub2']}"
        with self.sites.cut():
            for app in self.both:
                app("PATCH", f"{WARD}/issues/1", title=f"diary of {app.site}")
                app("PUT", "/user/starred/clinic/ward")
                app.add_user("nurse")
            self.hub("DELETE", doomed)
            self.branch("POST", f"{doomed}/times", time=60)
        self.expect_warning("two new titles of an issue", r"\bissue\b.*\bname\b")
        self.expect_warning("two users of one name", r"\buser\b")
        self.expect_warning("time spent on a deleted issue", "tracked_time")
        self.expect_warning("a star that counts twice", "stars")
