"""The shop Oscar. Customers use its web pages. The staff uses its models, through Django's shell."""

import json
import re
import urllib.parse
from typing import Any

from two_sites.application import CACHE, PASSWORD, Application, Refused
from two_sites.day import Day

SETTINGS = """
import oscar
from oscar.defaults import *
INSTALLED_APPS = [*oscar.INSTALLED_APPS, "sorl.thumbnail"]
MIDDLEWARE = [
    "django.contrib.sessions.middleware.SessionMiddleware",
    "django.contrib.auth.middleware.AuthenticationMiddleware",
    "django.contrib.messages.middleware.MessageMiddleware",
    "oscar.apps.basket.middleware.BasketMiddleware",
]
TEMPLATES = [{"BACKEND": "django.template.backends.django.DjangoTemplates", "APP_DIRS": True, "OPTIONS": {
    "context_processors": [
        "django.template.context_processors.request",
        "django.contrib.auth.context_processors.auth",
        "django.contrib.messages.context_processors.messages",
    ]}}]
DATABASES = {"default": {"ENGINE": "django.db.backends.postgresql", "NAME": "postgres", "ATOMIC_REQUESTS": True}}
HAYSTACK_CONNECTIONS = {"default": {"ENGINE": "haystack.backends.simple_backend.SimpleEngine"}}
AUTHENTICATION_BACKENDS = ["oscar.apps.customer.auth_backends.EmailBackend"]
PASSWORD_HASHERS = ["django.contrib.auth.hashers.MD5PasswordHasher"]
EMAIL_BACKEND = "django.core.mail.backends.dummy.EmailBackend"
DEFAULT_AUTO_FIELD = "django.db.models.AutoField"
SECRET_KEY = "the same at all sites"
ROOT_URLCONF = "urls"
STATIC_URL = "/static/"
MEDIA_ROOT = "media"
SITE_ID = 1
DEBUG = True
"""
URLS = """
from django.apps import apps
urlpatterns = apps.get_app_config("oscar").urls[0]
"""
SEED = """
from oscar.test import factories
factories.CountryFactory(iso_3166_1_a2="GB", is_shipping_country=True)
factories.create_product(title="Lamp", price=40, num_in_stock=100).categories.add(Category.add_root(name="Lamps"))
"""
REPORT = """
import json
print(json.dumps({
    "orders": {order.email.split("@")[0]: order.number for order in Order.objects.all()},
    "revenue": int(sum(order.total_incl_tax for order in Order.objects.all())),
    "sold": ProductRecord.objects.get().num_purchases,
    "notes": [note.message for note in OrderNote.objects.order_by("pk")],
}))
"""
LAMP = "/catalogue/lamp_1/"


class Oscar(Application):
    name = "oscar"
    # Python may be installed where only the caller can read it.
    runs_as = None
    django = (CACHE / "oscar/bin/python", "-m", "django")

    def configure(self) -> None:
        (self.directory / "settings.py").write_text(SETTINGS)
        (self.directory / "urls.py").write_text(URLS)
        self.environment |= {"PGHOST": str(self.lab.directory), "PGPORT": str(self.database.port), "PGUSER": "app"}
        self.environment["DJANGO_SETTINGS_MODULE"] = "settings"

    def install(self) -> None:
        self.update()
        self.shell(SEED)

    def start(self) -> None:
        self.serve(*self.django, "runserver", "--noreload", f"127.0.0.1:{self.port}")

    def update(self) -> None:
        self.run(*self.django, "migrate")

    def shell(self, code: str) -> Any:
        return json.loads(self.run(*self.django, "shell", "--verbosity=0", "--command", code) or "null")

    def post(self, path: str, **form: object) -> str:
        return self.request("POST", path, urllib.parse.urlencode(form).encode()).decode()

    def find(self, path: str, pattern: str) -> str:
        if not (found := re.search(pattern, self.request("GET", path).decode())):
            raise Refused(f"at {self.site}, {path} lacks {pattern}")
        return found[1]

    def register(self, name: str) -> None:
        self.cookies.clear()
        self.post("/accounts/register/", email=f"{name}@example.org", password1=PASSWORD, password2=PASSWORD)

    def log_in(self, name: str) -> None:
        self.cookies.clear()
        form = {"login-username": f"{name}@example.org", "login-password": PASSWORD}
        self.post("/accounts/login/", login_submit=1, **form)

    def available(self) -> int:
        return int(self.find(LAMP, r"\((\d+) available"))

    def buy(self, lamps: int) -> str:
        """Returns the number of the order."""
        self.post("/basket/add/1/", quantity=lamps)
        address = {"line1": "1 High Street", "line4": "London", "postcode": "N1 9GU", "country": "GB"}
        self.post("/checkout/shipping-address/", first_name="Ann", last_name="Lee", **address)
        self.post("/checkout/preview/", action="place_order")
        return self.find("/checkout/thank-you/", r"Order (\d+)")


class OscarDay(Day[Oscar]):
    application = Oscar

    def prepare(self) -> None:
        # The name of each customer, with the number of the order that the customer was shown.
        self.orders: dict[str, str] = {}

    def work(self, app: Oscar, task: str) -> None:
        app.register(task)
        app.available()
        self.orders[task] = app.buy(2)

    def judge(self, app: Oscar) -> None:
        sold = 2 * len(self.tasks)
        report = app.shell(REPORT)
        self.expect_distinct(app, "numbers of orders", list(self.orders.values()))
        self.expect_notes_in_order(app, report.pop("notes"))
        self.expect(app, "report", report, {"orders": self.orders, "revenue": 40 * sold, "sold": sold})
        self.expect(app, "available lamps", app.available(), 100 - sold)
        for customer, number in self.orders.items():
            app.log_in(customer)
            self.expect(app, f"order of {customer}", app.find("/accounts/orders/", r"/orders/(\d+)/"), number)

    def hand_over(self) -> None:
        for app, customer in ((self.branch, "hub2"), (self.hub, "branch1")):
            self.earlier_notes[customer] = app.shell(REPORT)["notes"]
            order = f"Order.objects.get(number={self.orders[customer]})"
            app.shell(
                f"{order}.lines.get().stockrecord.consume_allocation(2); {order}.notes.create(message='{customer}')"
            )
            self.sites.sync()

    def conflict(self) -> None:
        with self.sites.cut():
            self.expect_refusal("a new category", self.hub, lambda: self.branch.shell("Category.add_root(name='Beds')"))
            for app in self.both:
                app.register("dealer")
                app.buy(app.available())
        self.expect_warning("lamps that were sold twice", "oversold")
        self.expect_warning("two customers with one address", "auth_user")
