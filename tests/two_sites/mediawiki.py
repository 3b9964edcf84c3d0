"""MediaWiki, through api.php and its maintenance scripts."""

import json
import urllib.parse
from typing import Any

from two_sites.application import PASSWORD, Application, Refused
from two_sites.day import Day

ROOT = "/usr/share/mediawiki"
SETTINGS = """<?php
$wgServer = '{app.url}';
$wgScriptPath = '';
$wgSecretKey = 'the same at all sites';
$wgDBtype = 'postgres';
$wgDBserver = '{app.lab.directory}';
$wgDBport = {app.database.port};
$wgDBname = 'postgres';
$wgDBuser = 'app';
$wgDBmwschema = 'mediawiki';
$wgTmpDirectory = '{app.directory}';
$wgEnableEmail = false;
$wgJobRunRate = 0;
$wgShowExceptionDetails = true;
"""


class MediaWiki(Application):
    name = "mediawiki"
    schema = "mediawiki"

    def configure(self) -> None:
        self.settings = self.directory / "LocalSettings.php"
        self.environment["MW_CONFIG_FILE"] = str(self.settings)
        self.settings.write_text(SETTINGS.format(app=self))

    def install(self) -> None:
        self.settings.unlink()
        server = ("--dbtype=postgres", f"--dbserver={self.lab.directory}", f"--dbport={self.database.port}")
        database = ("--dbname=postgres", "--dbuser=app", "--dbpass=unused", "--installdbuser=app")
        self.maintain("install", *server, *database, "--confpath=.", f"--pass={PASSWORD}", "Clinic", "Chief")

    def start(self) -> None:
        self.serve("php", "-q", "-S", f"127.0.0.1:{self.port}", "-t", ROOT)
        self("login", lgname="Chief", lgpassword=PASSWORD, lgtoken=self.token("login"))

    def update(self) -> None:
        self.maintain("update", "--quick")

    def maintain(self, script: str, *arguments: str) -> None:
        # With keys from blocks, update.php would walk through millions of empty batches.
        self.run("timeout", "120", "php", f"{ROOT}/maintenance/{script}.php", *arguments)

    def __call__(self, action: str, **parameters: object) -> Any:
        form = urllib.parse.urlencode({"action": action, "format": "json", "formatversion": 2, **parameters})
        answer = json.loads(self.request("POST", "/api.php", form.encode()))
        if "error" in answer:
            raise Refused(f"at {self.site}, {action}: {answer['error']['info'][:300]}")
        return answer[action]

    def token(self, kind: str = "csrf") -> str:
        return str(self("query", meta="tokens", type=kind)["tokens"][f"{kind}token"])

    def edit(self, title: str, **change: str) -> int:
        return int(self("edit", title=title, token=self.token(), **change)["newrevid"])

    def add_user(self, name: str) -> None:
        form = {"createtoken": self.token("createaccount"), "createreturnurl": self.url}
        self("createaccount", username=name, password=PASSWORD, retype=PASSWORD, **form)

    def listed(self, kind: str, **parameters: object) -> Any:
        return self("query", list=kind, **parameters)[kind]

    def text(self, title: str) -> str:
        return str(self("parse", page=title, prop="wikitext")["wikitext"])

    def totals(self) -> dict[str, int]:
        statistics = self("query", meta="siteinfo", siprop="statistics")["statistics"]
        return {name: statistics[name] for name in ("pages", "articles", "edits", "users")}

    def notes(self) -> list[str]:
        [page] = self("query", titles="Diary", prop="revisions", rvdir="newer", rvlimit=50)["pages"]
        return [revision["comment"] for revision in page["revisions"][1:]]


class MediaWikiDay(Day[MediaWiki]):
    application = MediaWiki

    def prepare(self) -> None:
        self.hub.edit("Template:Dose", text="500 mg")
        self.hub.edit("Category:Patients", text="All patients get {{Dose}}.")
        self.hub.edit("Diary", text="Notes:")
        self.sites.sync()
        self.dose = "500 mg"
        self.revisions: list[int] = []
        self.first_totals = self.hub.totals()

    def work(self, app: MediaWiki, task: str) -> None:
        app.add_user(task)
        self.revisions += [
            app.edit(f"Draft {task}", text="Fever. {{Dose}} [[Diary]] [[Category:Patients]]"),
            app.edit(f"Draft {task}", prependtext=f"{task} "),
        ]
        app("move", to=task, token=app.token(), **{"from": f"Draft {task}"})
        app("watch", titles=task, token=app.token("watch"))
        app.edit(f"Mistake {task}", text="[[Category:Patients]]")
        app("delete", title=f"Mistake {task}", token=app.token())
        # The first page in JSON adds a content model, whose key must fit into a smallint.
        app.edit(f"User:Chief/{task}.json", text="{}")
        app.maintain("runJobs")

    def judge(self, app: MediaWiki) -> None:
        tasks = len(self.tasks)
        self.expect_distinct(app, "numbers of revisions", self.revisions)
        for kind, parameters in (
            ("categorymembers", {"cmtitle": "Category:Patients"}),
            ("backlinks", {"bltitle": "Diary"}),
            ("search", {"srsearch": "fever", "srwhat": "text"}),
        ):
            self.expect_each_task(app, kind, (page["title"].lower() for page in app.listed(kind, **parameters)))
        [category] = app("query", titles="Category:Patients", prop="categoryinfo")["pages"]
        self.expect(app, "size of the category", category["categoryinfo"]["pages"], tasks)
        added = {name: total - self.first_totals[name] for name, total in app.totals().items()}
        later_edits = len(self.earlier_notes) + (self.dose != "500 mg")
        right = {"pages": 3 * tasks, "articles": tasks, "edits": 7 * tasks + later_edits, "users": tasks}
        self.expect(app, "statistics", added, right)
        [chief] = app.listed("users", ususers="Chief", usprop="editcount")
        self.expect(app, "edits of a user", chief["editcount"], 3 + 6 * tasks + later_edits)
        users = app.listed("users", ususers="|".join(self.tasks))
        self.expect_each_task(app, "users", (user["name"].lower() for user in users if "userid" in user))
        self.expect_notes_in_order(app, app.notes())
        self.expect(app, "diary", app.text("Diary").split()[1:], list(self.earlier_notes))
        for task in self.tasks:
            page = app("parse", page=f"Draft {task}", redirects=1, prop="text")["text"]
            self.expect(app, f"{task} shows {self.dose}", f"{task} Fever. {self.dose}" in page, True)
            self.expect(app, "page in JSON", app.text(f"User:Chief/{task}.json"), "{}")

    def hand_over(self) -> None:
        for app, note in ((self.branch, "give"), (self.hub, "stop"), (self.branch, "stopped")):
            self.earlier_notes[note] = app.notes()
            self.revisions.append(app.edit("Diary", appendtext=f" {note}", summary=note))
            self.sites.sync()
        # Both sites have the pages with this template in their caches.
        self.dose = "250 mg"
        self.branch.edit("Template:Dose", text=self.dose)
        self.branch.maintain("runJobs")

    def conflict(self) -> None:
        with self.sites.cut():
            for app in self.both:
                app.edit("Diary", appendtext=f" {app.site}")
                app.add_user("Nurse")
        self.expect_warning("two edits of a page", "page_latest")
        self.expect_warning("two users of one name", r"\b(user|actor)\b")
