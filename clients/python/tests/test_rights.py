"""An application with a role of its own."""

from __future__ import annotations

import pytest
from sqlalchemy import Engine, create_engine, select
from sqlalchemy.exc import ProgrammingError

from conftest import Declared, Sites, sql, sync
from gundb import create_all
from shop import Shop


def test_each_refusal_names_its_grant(paris: Engine, declared: Declared) -> None:
    shop, role = Shop(declared), declared.name("app")
    sql(paris, f"CREATE ROLE {role} LOGIN")
    app = create_engine(paris.url.set(username=role))
    with pytest.raises(ProgrammingError, match="grant_admin"):
        create_all(app, shop.metadata)
    sql(paris, f"SELECT gundb.grant_admin('{role}')")
    with pytest.raises(ProgrammingError, match=f"GRANT CREATE ON SCHEMA public TO {role};"):
        create_all(app, shop.metadata)
    create_all(paris, shop.metadata)
    with pytest.raises(ProgrammingError, match="GRANT SELECT, INSERT ON"), app.connect() as connection:
        connection.execute(select(shop.Moves))
    app.dispose()


def test_streams_and_views_that_arrive_go_to_the_named_role_once_it_exists(sites: Sites, declared: Declared) -> None:
    role, stream, view = map(declared.name, ("App", "sales", "sold"))
    sql(sites.here, f"ALTER DATABASE rome SET gundb.stream_owner = '{role}'")
    try:
        sql(sites.there, f"SELECT gundb.create_stream('{stream}')")
        sql(sites.there, f"SELECT gundb.define_view('{view}', 'SELECT type, count(*) FROM {stream} GROUP BY 1')")
        sync(sites.here, sites.there, f"SELECT message ~ '{role}' FROM gundb.check_health('adoption')")
        sql(sites.here, f'CREATE ROLE "{role}"')
        sync(sites.here, sites.there, f"SELECT to_regclass('{view}') IS NOT NULL")
    finally:
        sql(sites.here, "ALTER DATABASE rome RESET gundb.stream_owner")
    assert sql(sites.here, f"SELECT tablename FROM pg_tables WHERE tableowner = '{role}' ORDER BY 1") == [
        (stream,),
        (view,),
    ]
