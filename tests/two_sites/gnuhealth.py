"""GNU Health with invoices, through Tryton's JSON-RPC."""

from datetime import date
from decimal import Decimal
from typing import Any

from two_sites.application import CACHE, PASSWORD, Application, Refused, credentials
from two_sites.day import Day

CONFIGURATION = """
[database]
uri = postgresql://app@/?host={app.lab.directory}&port={app.database.port}
path = {app.directory}
# Tryton repeats a request that meets a locked row. On a busy machine, five times are too few even with one database.
retry = 30
[cache]
clean_timeout = -1
[session]
# After five idle minutes, as during a slow update, posting an invoice would need a new login.
timeout = 86400
[web]
listen = 127.0.0.1:{app.port}
"""
YEAR = date.today().year


def tagged(day: date) -> dict[str, object]:
    return {"__class__": "date", "year": day.year, "month": day.month, "day": day.day}


def amount(value: dict[str, str]) -> Decimal:
    return Decimal(value["decimal"])


class GnuHealth(Application):
    name = "gnuhealth"
    # Python may be installed where only the caller can read it.
    runs_as = None

    def configure(self) -> None:
        (self.directory / "trytond.conf").write_text(CONFIGURATION.format(app=self))
        (self.directory / "password").write_text(PASSWORD)
        self.environment |= {"TRYTOND_CONFIG": "trytond.conf", "TRYTONPASSFILE": "password"}

    def install(self) -> None:
        self.administer("--email=admin@example.org", "--activate-dependencies", "--update", "health", "account_invoice")

    def start(self) -> None:
        self.serve(CACHE / "gnuhealth/bin/trytond")
        self.context: dict[str, int] = {}
        self.session = ""
        self.user, key = self.call("common.db.login", "admin", {"password": PASSWORD})
        self.session = credentials("admin", self.user, key, scheme="Session")

    def update(self) -> None:
        self.administer("--all")

    def administer(self, *arguments: str) -> None:
        self.run(CACHE / "gnuhealth/bin/trytond-admin", "--database=postgres", *arguments)

    def call(self, method: str, *parameters: object) -> Any:
        answer = self.request_json(
            "POST", "/postgres/", {"id": 1, "method": method, "params": parameters}, self.session
        )
        if answer.get("error", [None])[0] == "UserWarning":
            # Confirms the warning, as a user does in the client.
            self.create("res.user.warning", user=self.user, name=answer["error"][1][0])
            return self.call(method, *parameters)
        if "error" in answer:
            raise Refused(f"at {self.site}, {method}: {str(answer['error'])[-400:]}")
        return answer["result"]

    def __call__(self, method: str, *parameters: object) -> Any:
        return self.call(f"model.{method}", *parameters, self.context)

    def create(self, model: str, **values: object) -> int:
        return int(self(f"{model}.create", [values])[0])

    def find(self, model: str, *domain: object) -> int:
        return int(self(f"{model}.search", domain, 0, 1, None)[0])

    def values(self, model: str, field: str, *domain: object) -> list[Any]:
        return [row[field] for row in self(f"{model}.search_read", domain, 0, None, [("id", "ASC")], [field])]

    def wizard(self, name: str, step: str, **forms: object) -> None:
        session = self.call(f"wizard.{name}.create", self.context)[0]
        self.call(f"wizard.{name}.execute", session, forms, step, self.context)

    def add_person(self, name: str, **more: object) -> int:
        person = {"is_person": True, "gender": "f", "fed_country": "XXX", "addresses": [("create", [{}])]}
        return self.create("party.party", name=name, **person, **more)

    def account(self, kind: str) -> int:
        return self.find("account.account", (f"type.{kind}", "=", True), ("closed", "!=", True))

    def add_line(self, invoice: int, price: int) -> None:
        line = {"quantity": 1, "unit_price": {"__class__": "Decimal", "decimal": str(price)}}
        self.create("account.invoice.line", invoice=invoice, account=self.account("revenue"), **line)

    def draft_invoice(self, party: int, price: int, **more: object) -> int:
        invoice = self.create(
            "account.invoice",
            type="out",
            party=party,
            invoice_address=self.find("party.address", ("party", "=", party)),
            account=self.account("receivable"),
            journal=self.find("account.journal", ("type", "=", "revenue")),
            **more,
        )
        self.add_line(invoice, price)
        return invoice


class GnuHealthDay(Day[GnuHealth]):
    application = GnuHealth

    def prepare(self) -> None:
        hub = self.hub
        clinic = hub.create("party.party", name="Clinic", is_institution=True)
        euro = hub.create("currency.currency", name="Euro", code="EUR", symbol="€")
        self.company = hub.create("company.company", party=clinic, currency=euro)
        hub("res.user.write", [hub.user], {"companies": [("add", [self.company])], "company": self.company})
        for app in self.both:
            app.context["company"] = self.company
        hub.create("gnuhealth.institution", party=clinic, code="C", institution_type="clinic", public_level="public")
        doctor = hub.add_person("Doctor", is_healthprof=True, internal_user=hub.user)
        hub.create("gnuhealth.healthprofessional", party=doctor)
        [chart] = hub.values("ir.model.data", "db_id", ("fs_id", "=", "account_template_root_en"))
        hub.wizard(
            "account.create_chart", "create_account", account={"company": self.company, "account_template": chart}
        )
        self.open_year(YEAR)
        # This patient visits both sites.
        self.regular = hub.add_person("Regular", is_patient=True)
        self.patient = hub.create("gnuhealth.patient", party=self.regular)
        self.invoices: list[int] = []

    def open_year(self, year: int) -> None:
        """Creates a sequence for the numbers of bookings, and a counter in a row for those of invoices."""
        hub = self.hub

        def sequence(model: str, kind: str) -> int:
            sequence_type = hub.find("ir.sequence.type", ("name", "=", kind))
            return hub.create(model, name=kind, prefix=f"{year}/", sequence_type=sequence_type, company=self.company)

        kinds = [f"{way}_{kind}_sequence" for way in ("in", "out") for kind in ("invoice", "credit_note")]
        fiscal_year = hub.create(
            "account.fiscalyear",
            name=str(year),
            start_date=tagged(date(year, 1, 1)),
            end_date=tagged(date(year, 12, 31)),
            post_move_sequence=sequence("ir.sequence", "Account Move"),
            invoice_sequences=[("create", [dict.fromkeys(kinds, sequence("ir.sequence.strict", "Invoice"))])],
        )
        hub("account.fiscalyear.create_period", [fiscal_year])

    def bill(self, app: GnuHealth, **more: object) -> None:
        invoice = app.draft_invoice(self.regular, 500, **more)
        app.add_line(invoice, 10)
        app("account.invoice.post", [invoice])
        self.invoices.append(invoice)

    def work(self, app: GnuHealth, task: str) -> None:
        patient = app.create("gnuhealth.patient", party=app.add_person(task, is_patient=True))
        appointment = app.create("gnuhealth.appointment", patient=patient, state="confirmed", comments=task)
        app("gnuhealth.appointment.check_in", [appointment])
        self.earlier_notes[task] = self.notes(app)
        order = app.create(
            "gnuhealth.prescription.order", patient=self.patient, notes=task, prescription_warning_ack=True
        )
        app("gnuhealth.prescription.order.create_prescription", [order])
        self.bill(app)

    def notes(self, app: GnuHealth) -> list[str]:
        return app.values("gnuhealth.prescription.order", "notes", ("patient", "=", self.patient))

    def judge(self, app: GnuHealth) -> None:
        self.expect_each_task(app, "patients", app.values("gnuhealth.patient", "rec_name", ("id", "!=", self.patient)))
        visits = app.values("gnuhealth.appointment", "comments", ("state", "=", "checked_in"))
        self.expect_each_task(app, "appointments", visits)
        self.expect_notes_in_order(app, self.notes(app))
        for model, field in (
            ("gnuhealth.appointment", "name"),
            ("gnuhealth.prescription.order", "prescription_id"),
            ("account.invoice", "number"),
            ("account.move", "number"),
            ("account.move", "post_number"),
        ):
            self.expect_distinct(app, f"{model}: values of {field}", app.values(model, field))
        totals = app.values("account.invoice", "total_amount", ("state", "=", "posted"))
        self.expect(app, "totals of invoices", list(map(amount, totals)), [510] * len(self.invoices))
        [debt] = app.values("party.party", "receivable", ("id", "=", self.regular))
        self.expect(app, "debt", amount(debt), 510 * len(self.invoices))

    def hand_over(self) -> None:
        self.branch("gnuhealth.patient.write", [self.patient], {"critical_info": "allergy"})
        self.open_year(YEAR + 1)
        # Both sites make the first booking of a period, for which Tryton adds a row.
        with self.sites.cut():
            for app in self.both:
                self.bill(app, invoice_date=tagged(date(YEAR + 1, 1, 1)))
        for app in self.both:
            warnings = app.values("gnuhealth.patient", "critical_info", ("id", "=", self.patient))
            self.expect(app, "critical information", warnings, ["allergy"])

    def conflict(self) -> None:
        draft = self.hub.draft_invoice(self.regular, 510)
        with self.sites.cut():
            self.hub("account.invoice.post", [draft])
            self.invoices.append(draft)
            self.expect_refusal("a second posting", self.hub, lambda: self.branch("account.invoice.post", [draft]))
            self.expect_refusal("a line for the hub's invoice", self.hub, lambda: self.branch.add_line(draft, 70))
            for app in self.both:
                app.add_person("Traveller", ref="ID-1")
        for app in self.both:
            self.judge(app)
        self.expect_warning("two persons with one national number", "party_party")
