"""A command that tracks the declared tables without migrating."""

from __future__ import annotations

from typing import Any

from django.core.management.base import BaseCommand, CommandParser
from django.db import DEFAULT_DB_ALIAS

from gundb.django.tracking import track_tables


class Command(BaseCommand):
    help = "Tracks the tables that GUNDB_TRACK and __tracked__ declare, as migrate does when it ends."

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("--database", default=DEFAULT_DB_ALIAS, help="The alias of the database.")
        parser.add_argument("--theirs", action="store_true", help="Take a peer's rows where they differ from ours.")

    def handle(self, *_: Any, **options: Any) -> None:
        name = None
        for name in track_tables(options["database"], theirs=options["theirs"], say=self.stdout.write):
            self.stdout.write(f"Tracked table {name}")
        if name is None:
            self.stdout.write("No table was tracked.")
