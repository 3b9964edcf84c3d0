"""Upgrades of applications that only the hub runs."""

from typing import Any

from two_sites.application import CACHE
from two_sites.following import FollowingByStick, Upgrade
from two_sites.gnuhealth import GnuHealth, GnuHealthDay
from two_sites.oscar import Oscar, OscarDay
from two_sites.redmine import Redmine, RedmineDay

# The shell of Django 5.2 does this by itself.
IMPORT_MODELS = "from django.apps import apps; globals().update({m.__name__: m for m in apps.get_models()})\n"
FILL_ALLOCATED = "UPDATE order_line SET num_allocated = quantity WHERE num_allocated IS NULL;"
LAST_MIGRATION_OF_REDMINE_4_2 = 20200826153402
# A plugin for Redmine, by its files. Its second migration cannot pass at a branch that has further issues.
PLUGIN = {
    "init.rb": "Redmine::Plugin.register(:beds) {}",
    "db/migrate/001_create_beds.rb": """
class CreateBeds < ActiveRecord::Migration[6.1]
  def change
    create_table(:beds, comment: 'Beds') { |t| t.string :label, index: true; t.references :issue, foreign_key: true }
    execute "INSERT INTO beds (label) VALUES ('spare')"
    rename_column :beds, :label, :name
  end
end""",
    "db/migrate/002_add_triage.rb": """
class AddTriage < ActiveRecord::Migration[6.1]
  def change
    add_column :issues, :triage, :integer
    Issue.update_all('triage = priority_id')
    change_column :issues, :triage, :integer, null: false, default: 0
  end
end""",
    "db/migrate/003_index_triage.rb": """
class IndexTriage < ActiveRecord::Migration[6.1]
  disable_ddl_transaction!
  def change
    add_index :issues, :triage, algorithm: :concurrently
  end
end""",
}
FILL_TRIAGE = "UPDATE issues SET triage = priority_id WHERE triage IS NULL;"
USE_PLUGIN = """
ActiveRecord::Migration.check_pending!
class Bed < ActiveRecord::Base; end
Bed.create!(name: ARGV[0], issue_id: Issue.last.id)
puts Redmine::Plugin::Migrator.current_version(Redmine::Plugin.find(:beds)), Bed.order(:name).pluck(:name)
"""


class OldOscar(Oscar):
    variant = "-old"
    django = (CACHE / "oscar-old/bin/python", "-m", "django")

    def shell(self, code: str) -> Any:
        return super().shell(IMPORT_MODELS + code)


class OscarUpgrade(Upgrade[Oscar], OscarDay):
    application = OldOscar

    def migrate(self) -> None:
        self.hub.run(*Oscar.django, "migrate")

    def replacement(self, script: str) -> str | None:
        return FILL_ALLOCATED + script if '"num_allocated" SET NOT NULL' in script else None

    def use_new_release(self, app: Oscar) -> None:
        app.django = Oscar.django
        app.run(*app.django, "migrate", "--check")
        app.restart()


class OscarUpgradeByStick(OscarUpgrade):
    kind_of_sites = FollowingByStick


class OldRedmine(Redmine):
    """Debian has only Redmine 5.0, which runs here on the schema of 4.2."""

    variant = "-old"

    def install(self) -> None:
        super().install()
        self.run("ruby", "bin/rails", "db:migrate", f"VERSION={LAST_MIGRATION_OF_REDMINE_4_2}")


class RedmineUpgrade(Upgrade[Redmine], RedmineDay):
    application = OldRedmine
    filled_tables = ("public.issues",)

    def migrate(self) -> None:
        for app in self.both:
            for name, text in PLUGIN.items():
                file = app.directory / "plugins/beds" / name
                file.parent.mkdir(parents=True, exist_ok=True)
                file.write_text(text)
        self.hub.run("ruby", "bin/rails", "db:migrate", "redmine:plugins:migrate")

    def replacement(self, script: str) -> str | None:
        return script.replace(";", f"; {FILL_TRIAGE}", 1) if '"triage" SET NOT NULL' in script else None

    def use_new_release(self, app: Redmine) -> None:
        answer = app.run("ruby", "bin/rails", "runner", USE_PLUGIN, app.site).split()
        self.expect(app, "version of the plugin, and beds", answer, ["3", *sorted({"spare", "hub", app.site})])
        app.restart()


class GnuHealthUpgrade(Upgrade[GnuHealth], GnuHealthDay):
    def prepare(self) -> None:
        super().prepare()
        # The sites that have ordered a test from the laboratory.
        self.orders: list[str] = []

    def migrate(self) -> None:
        self.hub.administer("--update-modules-list", "--update", "health_lab")

    def use_new_release(self, app: GnuHealth) -> None:
        app.restart()
        app.context["company"] = self.company
        kind = app.find("gnuhealth.lab.test_type")
        app.create("gnuhealth.lab", test=kind, patient=self.patient, results=app.site)
        self.orders.append(app.site)

    def judge(self, app: GnuHealth) -> None:
        super().judge(app)
        if self.orders:
            self.expect(app, "results of the laboratory", app.values("gnuhealth.lab", "results"), self.orders)
            self.expect_distinct(app, "numbers of results", app.values("gnuhealth.lab", "name"))
