"""Migration operations."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any

from django.db import router
from django.db.migrations.operations.base import Operation

from gundb.alter import Columns, ViewAlteration
from gundb.django.tracking import with_columns
from gundb.tracked import Tracked, once_statement, track_statement, untrack_statement


class AlterView(Operation):
    """Adds, changes and drops columns of a view.

        operations = [AlterView("stock", drop=["place"])]

    ``add`` and ``change`` take columns as ``gundb.create_view`` does. Refolds the stream, like ``gundb.alter_view``.
    Does nothing if the change is already applied or the view does not exist yet: ``create_all`` creates it as declared.
    A migration that only adds columns is reversible.
    """

    reduces_to_sql = True

    def __init__(
        self, name: str, *, add: Columns | None = None, change: Columns | None = None, drop: Sequence[str] = ()
    ) -> None:
        self.alteration = ViewAlteration(name, add, change, drop)

    @property
    def reversible(self) -> bool:  # type: ignore[override]
        return self.alteration.columns.keys() == {"add"}

    def state_forwards(self, app_label: str, state: Any) -> None:
        """Does nothing: view models are unmanaged, so migration state does not track their columns."""

    def database_forwards(self, app_label: str, schema_editor: Any, from_state: Any, to_state: Any) -> None:
        self._run(app_label, schema_editor, self.alteration)

    def database_backwards(self, app_label: str, schema_editor: Any, from_state: Any, to_state: Any) -> None:
        self._run(
            app_label,
            schema_editor,
            ViewAlteration(self.alteration.name, None, None, [*self.alteration.columns["add"]]),
        )

    def describe(self) -> str:
        return str(self.alteration)

    def _run(self, app_label: str, schema_editor: Any, alteration: ViewAlteration) -> None:
        if router.allow_migrate(schema_editor.connection.alias, app_label):
            schema_editor.execute(alteration.statement(lambda _: "%s"), [*alteration.parameters().values()])


class TrackTable(Operation):
    """Tracks the table of a model of this app, and the tables of its many-to-many fields.

        operations = [TrackTable("Product", sum=["on_hand"])]

    The options are those of ``gundb.Tracked``. ``theirs=True`` takes a peer's rows where they differ from the rows
    here. Reversing the operation untracks the tables.
    """

    def __init__(
        self,
        model_name: str,
        *,
        sum: Sequence[str] | None = None,
        exclude: Sequence[str] | None = None,
        stream: str | None = None,
        theirs: bool = False,
        **options: Any,
    ) -> None:
        self.model_name, self.theirs = model_name, theirs
        self.options = Tracked(sum=sum, exclude=exclude, stream=stream, **options)

    def state_forwards(self, app_label: str, state: Any) -> None:
        """Does nothing: only the database records which tables are tracked."""

    def database_forwards(self, app_label: str, schema_editor: Any, from_state: Any, to_state: Any) -> None:
        tables = self._tables(app_label, schema_editor, to_state)
        # Django defers the constraints of new tables to the end of the migration, but tracking needs to see them.
        while tables and schema_editor.deferred_sql:
            schema_editor.execute(schema_editor.deferred_sql.pop(0), None)
        if tables:
            schema_editor.execute(track_statement(tables, self.theirs), None)

    def database_backwards(self, app_label: str, schema_editor: Any, from_state: Any, to_state: Any) -> None:
        for table in self._tables(app_label, schema_editor, to_state):
            schema_editor.execute(untrack_statement(table), None)

    def describe(self) -> str:
        return f"Track table of {self.model_name}"

    def _tables(self, app_label: str, schema_editor: Any, state: Any) -> dict[str, Tracked]:
        model = state.apps.get_model(app_label, self.model_name)._meta.concrete_model
        connection = schema_editor.connection
        if connection.vendor != "postgresql" or not router.allow_migrate_model(connection.alias, model):
            return {}
        links = [field.remote_field.through for field in model._meta.local_many_to_many]
        models = {model: with_columns(self.options, model)}
        models |= {link: Tracked() for link in links if link._meta.auto_created}
        return {schema_editor.quote_name(one._meta.db_table): options for one, options in models.items()}


class UntrackTable(TrackTable):
    """The reverse of ``TrackTable``. Rows and history stay. The options apply when the migration is reversed."""

    def database_forwards(self, app_label: str, schema_editor: Any, from_state: Any, to_state: Any) -> None:
        super().database_backwards(app_label, schema_editor, from_state, to_state)

    def database_backwards(self, app_label: str, schema_editor: Any, from_state: Any, to_state: Any) -> None:
        super().database_forwards(app_label, schema_editor, from_state, to_state)

    def describe(self) -> str:
        return f"Untrack table of {self.model_name}"


class RunOnce(Operation):
    """Changes rows of tracked tables, unless the change has run here or has arrived from another site.

        operations = [RunOnce("shop.prices_in_cents", "UPDATE shop_product SET price = price * 100")]

    ``work`` is a statement, or a function like those of ``RunPython``. ``name`` must be unique among all apps. The
    operation is irreversible, because a name runs only once.
    """

    reversible = False
    # The work and its record must commit together, even in a migration that is not atomic.
    atomic = True

    def __init__(self, name: str, work: str | Callable[[Any, Any], object]) -> None:
        self.name, self.work = name, work

    @property
    def reduces_to_sql(self) -> bool:  # type: ignore[override]
        return isinstance(self.work, str)

    def state_forwards(self, app_label: str, state: Any) -> None:
        """Does nothing: only rows change."""

    def database_forwards(self, app_label: str, schema_editor: Any, from_state: Any, to_state: Any) -> None:
        connection = schema_editor.connection
        if not router.allow_migrate(connection.alias, app_label):
            return
        is_postgresql = connection.vendor == "postgresql"
        if isinstance(self.work, str):
            schema_editor.execute(once_statement(self.name, self.work) if is_postgresql else self.work, None)
            return
        if is_postgresql:
            with connection.cursor() as cursor:
                cursor.execute(once_statement(self.name))
                if not cursor.fetchone()[0]:
                    return
        from_state.clear_delayed_apps_cache()
        self.work(from_state.apps, schema_editor)

    def describe(self) -> str:
        return f"Run {self.name} once for all sites"
