"""SQLAlchemy and Alembic track ordinary tables as they are declared."""

from __future__ import annotations

import asyncio
import io
from collections.abc import Iterator
from datetime import timedelta
from pathlib import Path
from typing import Any

import pytest
from alembic import command
from alembic.config import Config
from alembic.migration import MigrationContext
from alembic.operations import MigrateOperation, Operations
from alembic.script import Script
from sqlalchemy import (
    Column,
    Connection,
    Engine,
    ForeignKey,
    Identity,
    Integer,
    MetaData,
    Sequence,
    Table,
    create_engine,
    text,
)
from sqlalchemy.exc import DBAPIError
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine
from sqlalchemy.orm import DeclarativeBase, Mapped, Session, mapped_column

import gundb
from conftest import add_peer, new_site, sql, sync, tracked_tables, url
from gundb.alembic import RunOnce, TrackTable, UntrackTable


class Base(DeclarativeBase):
    pass


class Product(Base):
    __tablename__ = "product"
    __tracked__ = gundb.Tracked(sum=["stock"], exclude=["views"])

    id: Mapped[int] = mapped_column(primary_key=True)
    name: Mapped[str] = mapped_column(unique=True)
    price: Mapped[int] = mapped_column(default=40)
    stock: Mapped[int] = mapped_column("on_hand", default=10)
    views: Mapped[int | None]


class Book(Product):
    __tablename__ = "book"

    id: Mapped[int] = mapped_column(ForeignKey("product.id"), primary_key=True)


class Customer(Base):
    __tablename__ = "customer"
    __tracked__ = True

    id: Mapped[int] = mapped_column(Identity(), primary_key=True)


class Basket(Base):
    __tablename__ = "basket"

    id: Mapped[int] = mapped_column(primary_key=True)


DECLARED = {"product": (["on_hand"], ["views"]), "book": ([], []), "customer": ([], [])}
ENV = """
from alembic import context
from gundb.alembic import hooks

given = context.config.attributes
with given["engine"].begin() as connection:
    context.configure(
        connection, target_metadata=given["metadata"], include_schemas=True, compare_server_default=True,
        **hooks(connection)
    )
    context.run_migrations()
"""


@pytest.fixture
def site() -> Iterator[Engine]:
    with new_site("tracking") as engine:
        yield engine


@pytest.fixture
def config(site: Engine, tmp_path: Path) -> Config:
    config = Config(stdout=io.StringIO(), attributes={"engine": site, "metadata": Base.metadata})
    config.set_main_option("script_location", str(tmp_path / "migrations"))
    config.config_file_name = str(tmp_path / "alembic.ini")
    command.init(config, str(tmp_path / "migrations"))
    (tmp_path / "migrations" / "env.py").write_text(ENV)
    return config


def table(metadata: MetaData, name: str, *columns: str, **options: Any) -> Table:
    others = (Column(column, Integer, nullable=False, server_default="0") for column in columns)
    return Table(name, metadata, Column("id", Integer, primary_key=True), *others, **options)


def invoke(engine: Engine, operation: MigrateOperation) -> None:
    with engine.begin() as connection:
        Operations(MigrationContext.configure(connection)).invoke(operation)


def double_prices(connection: Connection) -> None:
    connection.execute(text("UPDATE product SET price = price * 2"))


def test_create_all_tracks_declared_classes(site: Engine) -> None:
    Base.metadata.create_all(site)
    assert tracked_tables(site) == DECLARED
    with Session(site) as session:
        session.add(Product(name="Lamp"))
        session.commit()
        before = gundb.site_clock(session)
        session.get_one(Product, 1).price = 35
        session.commit()
        assert [state.row["price"] for state in gundb.view_history(session, Product, "1")] == [40, 35]
        assert [row.price for row in gundb.view_at(session, Product, clock=before)] == [40]


def test_tracked_class_gets_a_retention_once_its_history_is_closed(site: Engine) -> None:
    Base.metadata.create_all(site)
    with Session(site) as session:
        gundb.close_history(session, Product, timedelta(days=90))
        gundb.set_retention(session, Product, timedelta(days=200))
        session.commit()
    assert sql(site, "SELECT closed_after, keep FROM gundb.retention") == [(timedelta(days=90), timedelta(days=200))]


def test_create_all_leaves_tracked_tables_alone(site: Engine) -> None:
    Base.metadata.create_all(site)
    sql(site, "INSERT INTO product VALUES (1, 'Lamp', 40, 10)")
    sql(site, "ALTER TABLE product ADD added timestamptz DEFAULT now()")
    Base.metadata.create_all(site)
    assert sql(site, "SELECT type FROM tracked.product") == [("Inserted",)]


def test_tables_are_tracked_again_after_drop_all(site: Engine) -> None:
    for _ in range(2):
        Base.metadata.drop_all(site)
        Base.metadata.create_all(site)
        assert tracked_tables(site) == DECLARED
        assert sql(site, "INSERT INTO customer DEFAULT VALUES RETURNING id") == [(1,)]


def test_track_leaves_out_migrations_sessions_and_queues(site: Engine) -> None:
    metadata = MetaData()
    for name in ("order", "session", "alembic_version", "celery_taskmeta", "cache_pages"):
        table(metadata, name)
    table(metadata, "sessions", "session_id", "data", "expiry")
    table(metadata, "draft", info={"__tracked__": False})
    table(metadata, "celery_recipe", info={"__tracked__": True})
    metadata.create_all(site)
    chosen = gundb.track(metadata, site, skip=["cache_*"])
    assert [one.name for one in chosen] == ["celery_recipe", "order", "session"]
    assert tracked_tables(site).keys() == {"celery_recipe", '"order"', "session"}
    table(metadata, "later")
    metadata.create_all(site)
    assert tracked_tables(site).keys() == {"celery_recipe", '"order"', "session", "later"}


def test_names_need_no_quoting(site: Engine) -> None:
    metadata, name = MetaData(schema="My Shop"), "it's \\:a :b::c 100%"
    table(metadata, name, name, info={"__tracked__": gundb.Tracked(sum=[name], stream="odd")})
    sql(site, 'CREATE SCHEMA "My Shop"')
    metadata.create_all(site)
    assert sql(site, "SELECT stream, sum FROM gundb.tracked_table") == [("odd", [name])]
    for _ in range(2):
        invoke(site, UntrackTable(name, schema="My Shop"))
        assert tracked_tables(site) == {}


def test_table_without_a_key_is_refused_with_the_remedy(site: Engine) -> None:
    metadata = MetaData()
    Table("link", metadata, Column("a", Integer))
    gundb.track(metadata)
    with pytest.raises(DBAPIError, match="ADD PRIMARY KEY"):
        metadata.create_all(site)


def test_invalid_declarations_are_rejected() -> None:
    for declared, message in (("yes", "expected True, False or"), (gundb.Tracked(sum=["m"]), "has no column 'm'")):
        with pytest.raises(gundb.DeclarationError, match=message):
            gundb.track(table(MetaData(), "t", "n", info={"__tracked__": declared}).metadata)
    with pytest.raises(gundb.DeclarationError, match=r"sum=\['n'\]"):
        gundb.Tracked(sum="n")
    with pytest.raises(gundb.DeclarationError, match="your own tables"):
        gundb.track(gundb.metadata)
    with pytest.raises(gundb.DeclarationError, match="needs a database"):
        gundb.track(MetaData(), theirs=True)


def test_postgresql_without_the_extension_is_an_error() -> None:
    engine = create_engine(url("postgres"))
    with pytest.raises(gundb.GundbError, match="CREATE EXTENSION gundb"):
        Base.metadata.create_all(engine)
    engine.dispose()


def test_the_same_program_runs_on_sqlite() -> None:
    engine = create_engine("sqlite://")
    Base.metadata.create_all(engine)
    with Session(engine) as session, session.begin():
        gundb.set_context(session, user="alice")
        session.add(Product(name="Lamp"))
    for operation in (TrackTable("product"), RunOnce("double", double_prices), UntrackTable("product")):
        invoke(engine, operation)
    assert sql(engine, "SELECT price FROM product") == [(80,)]
    engine.dispose()


def test_context_lasts_until_the_transaction_ends(site: Engine) -> None:
    async def main() -> None:
        engine = create_async_engine(site.url)
        async with AsyncSession(engine) as session:
            session.add(Customer())
            await gundb.set_context(session, user="o'hara", session=7)
            await session.commit()
            session.add(Customer())
            await session.commit()
        await engine.dispose()

    Base.metadata.create_all(site)
    asyncio.run(main())
    assert sql(site, "SELECT meta FROM tracked.customer ORDER BY key") == [({"user": "o'hara", "session": 7},), ({},)]


def test_autogenerate_follows_options_and_never_untracks(site: Engine, config: Config) -> None:
    metadata = config.attributes["metadata"] = MetaData()
    counter = table(metadata, "counter", "n")
    for declared in (True, gundb.Tracked(sum=["n"])):
        counter.info["__tracked__"] = declared
        revision = command.revision(config, autogenerate=True)
        command.upgrade(config, "head")
        command.check(config)
    assert isinstance(revision, Script)
    assert "op.invoke(TrackTable('counter', sum=['n']))" in Path(revision.path).read_text()
    assert tracked_tables(site) == {"counter": (["n"], [])}
    counter.info["__tracked__"] = False
    command.check(config)
    command.downgrade(config, "-1")
    assert tracked_tables(site) == {"counter": ([], [])}
    command.downgrade(config, "base")
    assert tracked_tables(site) == {}
    # The history outlives its table, and is not proposed for dropping either.
    metadata.clear()
    command.upgrade(config, "head")
    sql(site, "DROP TABLE counter")
    command.check(config)


def test_scopes_are_declared_and_their_column_is_kept(site: Engine, config: Config) -> None:
    metadata = config.attributes["metadata"] = MetaData()
    table(metadata, "sale", "shop", info={"__tracked__": gundb.Tracked(scope="shop")})
    table(metadata, "item", "sale", info={"__tracked__": gundb.Tracked(parent="sale", by=["sale"])})
    table(metadata, "product", info={"__tracked__": gundb.Tracked(scope=False)})
    metadata.create_all(site)
    sql(site, "INSERT INTO sale VALUES (1, 7); INSERT INTO item VALUES (1, 1)")
    with site.connect() as connection:
        assert connection.scalar(text("SELECT events FROM gundb.scope WHERE stream = 'scope/7'")) == 2
    command.check(config)


def test_autogenerate_proposes_a_series_and_rules_once(site: Engine, config: Config) -> None:
    metadata = config.attributes["metadata"] = MetaData()
    counter = table(metadata, "counter", "n")
    check = {"positive": "SELECT FROM counter WHERE n < 0"}
    for declared in (True, gundb.Tracked(series=["n"], range=1000, unique=[["n"]], quiet=False, check=check)):
        counter.info["__tracked__"] = declared
        revision = command.revision(config, autogenerate=True)
        command.upgrade(config, "head")
        command.check(config)
    assert isinstance(revision, Script)
    assert "series=['n'], range=1000" in Path(revision.path).read_text()
    with pytest.raises(gundb.DeclarationError, match="list of lists"):
        gundb.Tracked(tied=["n", "m"])


def test_offline_mode_writes_a_script(site: Engine) -> None:
    script = io.StringIO()
    options = {"as_sql": True, "output_buffer": script, "literal_binds": True}
    op = Operations(MigrationContext.configure(url=site.url, dialect_opts={"paramstyle": "named"}, opts=options))
    op.invoke(TrackTable("note"))
    for _ in range(2):
        op.invoke(RunOnce("mark", "UPDATE note SET body = body || ' :a 5%'::text"))
    with pytest.raises(gundb.GundbError, match="a statement instead"):
        op.invoke(RunOnce("double", double_prices))
    sql(site, "CREATE TABLE note (id int PRIMARY KEY, body text); INSERT INTO note VALUES (1, 'x')")
    with site.begin() as connection:
        connection.execution_options(no_parameters=True).exec_driver_sql(script.getvalue())
    assert sql(site, "SELECT data->>'body' FROM tracked.note ORDER BY hlc") == [("x",), ("x :a 5%",)]


def test_failed_data_migration_can_run_again(site: Engine) -> None:
    operation = RunOnce("double", double_prices)
    with pytest.raises(DBAPIError, match="does not exist"):
        invoke(site, operation)
    with pytest.raises(gundb.GundbError, match="outside a transaction"):
        invoke(site.execution_options(isolation_level="AUTOCOMMIT"), operation)
    Base.metadata.create_all(site)
    sql(site, "INSERT INTO product VALUES (1, 'Lamp', 40, 10)")
    for _ in range(2):
        invoke(site, operation)
        assert sql(site, "SELECT price FROM product") == [(80,)]


def test_two_sites_migrate_and_write_apart(site: Engine, config: Config) -> None:
    command.revision(config, autogenerate=True)
    command.upgrade(config, "head")
    with Session(site) as session, session.begin():
        session.add(Product(name="Lamp"))
    with new_site("tracking_peer") as peer:
        add_peer(peer, site)
        sync(peer, site)
        config.attributes["engine"] = peer
        command.upgrade(config, "head")
        assert tracked_tables(peer) == DECLARED
        sync(peer, site, until="SELECT count(DISTINCT sequence) = 2 FROM gundb.key_block WHERE keys_left > 0")
        # Blocks of keys change the bounds of sequences, which autogenerate must not undo.
        command.check(config)

        sql(peer, "SELECT gundb.pause_peer('tracking')")
        for engine, sold in ((site, 3), (peer, 1)):
            with Session(engine) as session, session.begin():
                lamp = session.get_one(Product, 1)
                lamp.stock -= sold
                lamp.views = sold
                session.add(Product(name="Chair"))
        sql(peer, "SELECT gundb.resume_peer('tracking')")
        sync(peer, site, until="SELECT count(*) = 3 FROM product")
        with Session(peer) as session:
            (clash,) = gundb.conflicts(session)
        assert isinstance(clash, gundb.RowConflict) and (clash.kind, clash.table) == ("clash", "product")

        for engine in (site, peer):
            invoke(engine, RunOnce("cents", "UPDATE product SET price = price * 100"))
            invoke(engine, RunOnce("double", double_prices))
            sync(peer, site)
        for engine, views in ((site, 3), (peer, 1)):
            assert sql(engine, "SELECT price, on_hand, views FROM product WHERE id = 1") == [(8000, 6, views)]
        sql(peer, "SELECT gundb.pause_peer('tracking')")


def test_table_waits_for_the_first_site_and_sites_divide_its_sequence(
    site: Engine, caplog: pytest.LogCaptureFixture
) -> None:
    metadata = table(MetaData(), "counter").metadata
    gundb.track(metadata)
    metadata.create_all(site)
    with new_site("tracking_peer") as peer:
        add_peer(peer, site)
        sync(peer, site, until="SELECT to_regclass('tracked.counter') IS NOT NULL")
        patient = Table("patient", metadata, Column("id", Integer, Sequence("patient_seq"), primary_key=True))
        metadata.create_all(peer)
        assert "Table patient waits: tracking begins tables" in caplog.text
        metadata.create_all(site)
        sync(peer, site, until="SELECT count(*) = 2 FROM gundb.key_block WHERE keys_left > 0 AND first_key > 1")
        for engine in (site, peer):
            with engine.begin() as connection:
                connection.execute(patient.insert())
        sync(peer, site, until="SELECT count(*) = 2 FROM patient")
        sql(peer, "SELECT gundb.pause_peer('tracking')")
    metadata.drop_all(site)


def test_theirs_takes_the_rows_of_the_peer(site: Engine) -> None:
    metadata = table(MetaData(), "counter", "n").metadata
    with new_site("tracking_peer") as peer:
        for engine, n in ((site, 1), (peer, 2)):
            metadata.create_all(engine)
            sql(engine, f"INSERT INTO counter VALUES (1, {n})")
        gundb.track(metadata, site)
        add_peer(peer, site)
        sync(peer, site)
        with pytest.raises(DBAPIError, match="theirs"):
            gundb.track(metadata, peer)
        gundb.track(metadata, peer, theirs=True)
        assert sql(peer, "SELECT n FROM counter") == [(1,)]
        sql(peer, "SELECT gundb.pause_peer('tracking')")
