"""Django tracks the tables of ordinary models. Each command runs in a process of its own, like manage.py."""

from __future__ import annotations

import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest
from sqlalchemy import Engine

from conftest import add_peer, new_site, sql, sync, tracked_tables

SETTINGS = """
from gundb import Tracked

INSTALLED_APPS = [*(f"django.contrib.{{app}}" for app in ("auth", "contenttypes", "sessions")), "store", "gundb.django"]
DATABASES = {{"default": dict(
    ENGINE="django.db.backends.postgresql", NAME="{at.database}", HOST="{at.host}", PORT={at.port}, USER="{at.username}"
)}}
DEFAULT_AUTO_FIELD = "django.db.models.AutoField"
GUNDB_TRACK = {track}
"""
MODELS = """
from django.db import models
from gundb import Tracked

class Label(models.Model):
    pass

class Product(models.Model):
    __tracked__ = {declared}
    price = models.IntegerField(default=40)
    stock = models.IntegerField(default=10, db_column="on_hand")
    labels = models.ManyToManyField(Label)
"""
MIGRATION = """
from django.db import migrations, models
from gundb.django.operations import RunOnce, TrackTable, UntrackTable

def double(apps, schema_editor):
    apps.get_model("store", "Product").objects.update(price=models.F("price") * 2)

class Migration(migrations.Migration):
    dependencies = {dependencies}
    operations = [{operations}]
"""
CREATE = """
    migrations.CreateModel("Label", [("id", models.AutoField(primary_key=True))]),
    migrations.CreateModel("Product", [
        ("id", models.AutoField(primary_key=True)),
        ("price", models.IntegerField(default=40)),
        ("stock", models.IntegerField(default=10, db_column="on_hand")),
        ("labels", models.ManyToManyField("store.Label")),
    ]),
"""
CONTEXT = """
from contextlib import suppress
from django.db import IntegrityError
from gundb.django import context

with context(user="alice"):
    with context(reason="sale"):
        Product.objects.create(id=1)
    with suppress(IntegrityError), context(user="bob"):
        Product.objects.create(id=1)
    Product.objects.create(id=2)
Product.objects.create(id=3)
"""
PRODUCT: dict[str, tuple[list[str], list[str]]] = {"store_product": (["on_hand"], []), "store_product_labels": ([], [])}


class Project:
    """A Django project with the app store."""

    def __init__(self, path: Path) -> None:
        self.path, self.track, self.declared = path, "False", 'Tracked(sum=["stock"])'
        (path / "store" / "migrations").mkdir(parents=True)
        (path / "store" / "migrations" / "__init__.py").touch()
        self.migration(1, CREATE)

    def migration(self, number: int, operations: str) -> None:
        dependencies = [("store", f"{number - 1:04}")] if number > 1 else []
        source = MIGRATION.format(dependencies=dependencies, operations=operations)
        (self.path / "store" / "migrations" / f"{number:04}.py").write_text(source)

    def manage(self, site: Engine, *arguments: str, fails: bool = False) -> str:
        (self.path / "settings.py").write_text(SETTINGS.format(at=site.url, track=self.track))
        (self.path / "store" / "models.py").write_text(MODELS.format(declared=self.declared))
        command = [sys.executable, "-B", "-m", "django", *arguments, "--settings=settings"]
        done = subprocess.run(command, cwd=self.path, capture_output=True, text=True, timeout=120)
        assert bool(done.returncode) == fails, done.stderr
        return done.stdout + done.stderr

    def run(self, site: Engine, code: str) -> None:
        self.manage(site, "shell", "-c", f"from store.models import *\n{code}")


@pytest.fixture
def project(tmp_path: Path) -> Project:
    return Project(tmp_path)


@pytest.fixture
def site() -> Iterator[Engine]:
    with new_site("store") as engine:
        yield engine


def test_the_most_specific_declaration_decides(project: Project, site: Engine) -> None:
    assert 'Tracked table "store_product"' in project.manage(site, "migrate")
    assert tracked_tables(site) == PRODUCT
    project.track = '{"*": True, "auth": False, "auth.User": Tracked(exclude=["last_login"]), "store.Label": False}'
    project.manage(site, "track_tables")
    assert tracked_tables(site) == PRODUCT | {
        "auth_user": ([], ["last_login"]),
        "auth_user_groups": ([], []),
        "auth_user_user_permissions": ([], []),
        "django_content_type": ([], []),
    }
    assert "Tracked table" not in project.manage(site, "migrate")


@pytest.mark.parametrize(
    ("track", "message"),
    [
        ('["store"]', "True or a dict"),
        ('{"stor": True}', "'stor' is neither an installed app"),
        ('{"store.Label": Tracked(sum=["n"])}', "store.Label has no column 'n'"),
    ],
)
def test_check_reports_invalid_declarations(project: Project, paris: Engine, track: str, message: str) -> None:
    project.track = track
    printed = project.manage(paris, "check", fails=True)
    assert "gundb.E002" in printed and message in printed


def test_operations_track_and_untrack_in_both_directions(project: Project, site: Engine) -> None:
    project.declared = "False"
    project.migration(1, CREATE + 'TrackTable("Product", sum=["stock"])')
    project.migration(2, 'UntrackTable("Product", sum=["stock"])')
    script = project.manage(site, "sqlmigrate", "store", "0001")
    assert script.rindex("ADD CONSTRAINT") < script.index("gundb.track_schema")
    for target in ("0001", "0002", "0001", "zero"):
        project.manage(site, "migrate", "store", target)
        assert tracked_tables(site) == (PRODUCT if target == "0001" else {})


def test_contexts_nest_and_end_with_their_blocks(project: Project, site: Engine) -> None:
    project.manage(site, "migrate", "store")
    project.run(site, CONTEXT)
    found = sql(site, "SELECT meta FROM tracked.store_product ORDER BY key")
    assert found == [({"user": "alice", "reason": "sale"},), ({"user": "alice"},), ({},)]


def test_migrate_names_all_refused_tables_and_tracks_the_others(project: Project, site: Engine) -> None:
    unlogged = "ALTER TABLE store_product_labels SET UNLOGGED; ALTER TABLE store_label SET UNLOGGED"
    project.migration(2, f'migrations.RunSQL("{unlogged}")')
    project.track = '{"store": True}'
    printed = project.manage(site, "migrate", "store", fails=True)
    assert "store_label SET LOGGED" in printed and "store_product_labels SET LOGGED" in printed
    assert tracked_tables(site).keys() == {"store_product"}


def test_second_site_joins_by_migrate_and_skips_data_migrations(project: Project, site: Engine) -> None:
    project.manage(site, "migrate")
    # As in any older project, permissions have other keys than a new database would give them.
    sql(site, "UPDATE auth_permission SET id = nextval('auth_permission_id_seq')")
    project.track = "True"
    project.manage(site, "migrate")
    project.run(site, "Product.objects.create()")
    with new_site("store_peer") as peer:
        add_peer(peer, site)
        sync(peer, site)
        project.manage(peer, "migrate")
        tables = tracked_tables(peer)
        everything = {name for (name,) in sql(peer, "SELECT tablename FROM pg_tables WHERE schemaname = 'public'")}
        assert everything - tables.keys() == {"django_migrations", "django_session"}
        has_keys = f"SELECT count(DISTINCT sequence) = {len(tables)} FROM gundb.key_block WHERE keys_left > 0"
        sync(peer, site, until=has_keys)

        sql(peer, "SELECT gundb.pause_peer('store')")
        for engine in (site, peer):
            project.run(engine, "p = Product.objects.get(); p.stock -= 2; p.save(); p.labels.create()")
        sql(peer, "SELECT gundb.resume_peer('store')")
        cents = "UPDATE store_product SET price = price * 100 WHERE price::text LIKE '%0'"
        project.migration(2, f'RunOnce("cents", "{cents}"), RunOnce("double", double)')
        for engine in (site, peer):
            project.manage(engine, "migrate")
            sync(peer, site)
        assert sql(peer, "SELECT price, on_hand FROM store_product") == [(8000, 6)]
        assert sql(peer, "SELECT count(*) FROM store_product_labels") == [(2,)]
        assert sql(peer, "SELECT * FROM gundb.conflict") == []
        for table in tables:
            assert sql(peer, f"TABLE {table} ORDER BY id") == sql(site, f"TABLE {table} ORDER BY id")
        sql(peer, "SELECT gundb.pause_peer('store')")
