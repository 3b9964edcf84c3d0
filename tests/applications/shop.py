"""A shop made of django-oscar, for upgrade.sh. It uses the database that PGDATABASE names.

shop.py open         creates what only one site may: a country, a category, the first product
shop.py sell         adds products, customers and orders, and changes older ones
shop.py COMMAND ...  runs a command of manage.py
"""

import os
import sys
from decimal import Decimal
from uuid import uuid4

import django
import oscar
from django.conf import settings
from django.core.management import execute_from_command_line
from django.db import transaction
from oscar import defaults

SITE = os.environ["PGDATABASE"]
SALES = 5


def configure():
    settings.configure(
        **{name: value for name, value in vars(defaults).items() if name.startswith("OSCAR_")},
        INSTALLED_APPS=[*oscar.INSTALLED_APPS, "sorl.thumbnail", "gundb.django"],
        DATABASES={"default": {"ENGINE": "django.db.backends.postgresql", "NAME": SITE}},
        HAYSTACK_CONNECTIONS={"default": {"ENGINE": "haystack.backends.simple_backend.SimpleEngine"}},
        DEFAULT_AUTO_FIELD="django.db.models.AutoField",
        EMAIL_BACKEND="django.core.mail.backends.dummy.EmailBackend",
        SILENCED_SYSTEM_CHECKS=[f"admin.E{number}" for number in range(400, 411)],
        SECRET_KEY="only for tests",
        SITE_ID=1,
        USE_TZ=True,
        GUNDB_TRACK=True,
    )
    django.setup()


def new_product():
    from oscar.apps.catalogue.models import Category, ProductCategory
    from oscar.test import factories

    code = uuid4().hex[:12]
    product = factories.create_product(
        upc=code, title=f"Lamp of {SITE}", partner_sku=code, price=Decimal("40.00"), num_in_stock=100
    )
    ProductCategory.objects.create(product=product, category=Category.objects.get())
    return product


def open_shop():
    from oscar.apps.catalogue.models import Category
    from oscar.test import factories

    factories.CountryFactory()
    Category.add_root(name="Lamps")
    new_product()


def sell():
    from django.contrib.auth.models import User
    from oscar.apps.address.models import Country, UserAddress
    from oscar.apps.catalogue.models import Product
    from oscar.apps.order.models import Order, ShippingAddress
    from oscar.test import factories

    for _ in range(SALES):
        with transaction.atomic():
            user = User.objects.create(username=uuid4().hex)
            address = {"last_name": user.username, "line1": SITE, "country": Country.objects.get()}
            UserAddress.objects.create(user=user, **address)
            basket = factories.create_basket(empty=True)
            basket.add_product(new_product(), 2)
            basket.add_product(Product.objects.earliest("id"))
            factories.create_order(basket=basket, user=user, shipping_address=ShippingAddress.objects.create(**address))
    for product in Product.objects.order_by("?")[:SALES]:
        product.description = f"Seen at {SITE}"
        product.save()
    for order in Order.objects.order_by("?")[:SALES]:
        order.status = f"Packed at {SITE}"
        order.save()


if __name__ == "__main__":
    configure()
    {"open": open_shop, "sell": sell}.get(sys.argv[1], lambda: execute_from_command_line(sys.argv))()
