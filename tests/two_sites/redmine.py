"""Redmine, through its REST API."""

import csv
import json
from typing import Any

from two_sites.application import PASSWORD, Application, Refused, credentials
from two_sites.day import Day

SEED = f"""
Redmine::DefaultData::Loader.load('en')
Setting.rest_api_enabled = '1'
Setting.notified_events = []
User.find_by_login('admin').update!(password: '{PASSWORD}', must_change_passwd: false)
"""
# Keys of the default data.
MANAGER, CLOSED, DEVELOPMENT = 3, 5, 9


class Redmine(Application):
    name = "redmine"

    def configure(self) -> None:
        # Debian's directory links to those of the machine's own instance, so each site runs a copy.
        self.run("cp", "-a", "/usr/share/redmine/.", ".")
        self.run("rm", "instances", "Gemfile.lock", "config/database.yml")
        self.run("mkdir", "-p", *(f"instances/default/{name}" for name in ("config", "log", "tmp")))
        server = {"adapter": "postgresql", "host": str(self.lab.directory), "port": self.database.port}
        database = json.dumps({"production": {**server, "database": "postgres", "username": "app"}})
        (self.directory / "instances/default/config/database.yml").write_text(database)
        (self.directory / "Gemfile.local").write_text("gem 'pg', '~> 1.2'\ngem 'webrick'\n")
        self.environment |= {"RAILS_ENV": "production", "SCHEMA": "/dev/null", "SECRET_KEY_BASE": PASSWORD}

    def install(self) -> None:
        self.update()
        self.run("ruby", "bin/rails", "runner", SEED)

    def start(self) -> None:
        self.serve("ruby", "bin/rails", "server", "-u", "webrick", "-b", "127.0.0.1", "-p", str(self.port))

    def update(self) -> None:
        self.run("ruby", "bin/rails", "db:migrate")

    def __call__(self, method: str, path: str, user: str = "admin", /, **body: object) -> Any:
        return self.request_json(method, path, body, credentials(user, PASSWORD))

    def add_user(self, name: str) -> int:
        user = {"login": name, "firstname": name, "lastname": "Nurse", "mail": f"{name}@{self.site}.example.org"}
        return int(self("POST", "/users.json", user={**user, "password": PASSWORD})["user"]["id"])

    def add_project(self, name: str, **more: object) -> int:
        return int(self("POST", "/projects.json", project={"name": name, "identifier": name, **more})["project"]["id"])

    def add_issue(self, subject: str, project: str = "ward", **more: object) -> int:
        return int(self("POST", f"/projects/{project}/issues.json", issue={"subject": subject, **more})["issue"]["id"])

    def book_hour(self, issue: int, user: str = "admin") -> None:
        self("POST", "/time_entries.json", user, time_entry={"issue_id": issue, "hours": 1, "activity_id": DEVELOPMENT})

    def write_page(self, title: str, text: str) -> None:
        self("PUT", f"/projects/ward/wiki/{title}.json", wiki_page={"text": text})

    def issue(self, number: int) -> Any:
        return self("GET", f"/issues/{number}.json?include=journals,children,watchers")["issue"]

    def notes(self, issue: int) -> list[str]:
        return [journal["notes"] for journal in self.issue(issue)["journals"] if journal["notes"]]


class RedmineDay(Day[Redmine]):
    application = Redmine

    def prepare(self) -> None:
        self.hub.add_project("ward", parent_id=self.hub.add_project("clinic"))
        self.hub.write_page("Rules", "Wash your hands.")
        self.diary = self.hub.add_issue("diary")
        # The subject of each issue, with the number that its author was shown.
        self.issues = {"diary": self.diary}

    def work(self, app: Redmine, task: str) -> None:
        user = app.add_user(task)
        app("POST", "/projects/ward/memberships.json", membership={"user_id": user, "role_ids": [MANAGER]})
        self.issues[task] = app.add_issue(task, assigned_to_id=user)
        step = self.issues[f"step of {task}"] = app.add_issue(f"step of {task}", parent_issue_id=self.issues[task])
        app.book_hour(step, task)
        app("PUT", f"/issues/{step}.json", task, issue={"status_id": CLOSED})
        app("POST", f"/issues/{self.diary}/watchers.json", user_id=user)
        app.book_hour(self.diary, task)
        self.add_note(app, task)
        for text in ("draft", task):
            app.write_page(task, text)
        if app is self.hub:
            app.add_project(task)

    def add_note(self, app: Redmine, note: str) -> None:
        self.earlier_notes[note] = app.notes(self.diary)
        try:
            app("PUT", f"/issues/{self.diary}.json", issue={"notes": note})
        except Refused as error:
            # Redmine refuses a note if the issue changes during the request, also with one database.
            if '{"errors":[]}' not in str(error):
                raise
            app("PUT", f"/issues/{self.diary}.json", issue={"notes": note})

    def judge(self, app: Redmine) -> None:
        issues = app("GET", "/projects/clinic/issues.json?status_id=*&limit=100")["issues"]
        self.expect_distinct(app, "numbers of issues", list(self.issues.values()))
        self.expect(app, "issues", {issue["subject"]: issue["id"] for issue in issues}, self.issues)
        self.expect_notes_in_order(app, app.notes(self.diary))
        # The list of issues finds the last note by its key.
        table = app.request("GET", f"/issues.csv?set_filter=1&issue_id={self.diary}&c[]=last_notes").decode()
        last = next(csv.DictReader(table.splitlines()))["Last notes"]
        later = [note for note, earlier in self.earlier_notes.items() if last in earlier]
        self.expect(app, f"notes after the last note, {last}", later, [])
        diary = app.issue(self.diary)
        self.expect(app, "hours", diary["spent_hours"], len(self.tasks))
        watchers = [watcher["name"].split() for watcher in diary["watchers"]]
        self.expect_each_task(app, "watchers", (name for name, surname in watchers if surname == "Nurse"))
        for task in self.tasks:
            issue = app.issue(self.issues[task])
            self.expect(app, "subtasks", [child["subject"] for child in issue["children"]], [f"step of {task}"])
            self.expect(app, "totals of subtasks", (issue["total_spent_hours"], issue["done_ratio"]), (1, 100))
            page = app("GET", f"/projects/ward/wiki/{task}/2.json", task)["wiki_page"]
            self.expect(app, "version 2 of a page", page["text"], task)

    def hand_over(self) -> None:
        for app, note in ((self.branch, "give 500 mg"), (self.hub, "STOP, allergy")):
            self.add_note(app, note)
            app.write_page("Rules", note)
            self.sites.sync()
        self.branch("PUT", "/projects/ward.json", project={"description": "second floor"})
        self.branch("PUT", "/projects/hub2/archive.json")
        self.sites.sync()
        for app in self.both:
            page = app("GET", "/projects/ward/wiki/Rules.json")["wiki_page"]
            self.expect(app, "page", (page["version"], page["text"]), (3, "STOP, allergy"))
            active = {project["name"] for project in app("GET", "/projects.json")["projects"]}
            right = {"clinic", "ward", *(task for task in self.tasks if task.startswith("hub"))} - {"hub2"}
            self.expect(app, "active projects", active, right)

    def conflict(self) -> None:
        doomed = self.hub.add_issue("doomed")
        with self.sites.cut():
            self.expect_refusal("a new project at the branch", self.hub, lambda: self.branch.add_project("annex"))
            for app in self.both:
                app.add_user("nurse")
                app.write_page("Rules", f"Ask the {app.site}.")
                app.add_issue(f"step at {app.site}", parent_issue_id=self.diary)
            self.hub("DELETE", f"/issues/{doomed}.json")
            self.branch.book_hour(doomed)
        self.expect_warning("two users of one name", r"\busers\b")
        self.expect_warning("two edits of a page", "wiki_content")
        self.expect_warning("two new subtasks of an issue", r"\b(rgt|subtasks)\b")
        self.expect_warning("hours on a deleted issue", "time_entries")
