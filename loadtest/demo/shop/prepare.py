"""Creates the tables of the shop, its products and this number of customers: prepare.py CUSTOMERS."""

import sys

from shop import hash_password, query

PLANTS = ["Rose", "Lavender", "Maple", "Fern", "Thyme", "Peony", "Willow", "Sage", "Dahlia", "Ivy"]
THINGS = ["seeds", "pot", "trellis", "bench", "lantern", "gloves", "watering can", "spade"]


def password_of(name):
    """Returns the password of a customer, which the buyers know too."""
    return f"{name}-likes-gardens"


def main(customers):
    query("CREATE TABLE products (id serial PRIMARY KEY, name text, price numeric(8, 2), description text)")
    query("CREATE TABLE customers (name text PRIMARY KEY, password text)")
    query("CREATE TABLE orders (id serial PRIMARY KEY, customer text, products int[], placed timestamptz DEFAULT now())")
    for size in range(1, 8):
        for plant in PLANTS:
            for thing in THINGS:
                name = f"{plant} {thing}, size {size}"
                query(
                    "INSERT INTO products (name, price, description) VALUES (%s, %s, %s)",
                    name,
                    size * len(name) / 4,
                    f"{name}: made for gardens, balconies and window sills.",
                )
    for number in range(customers):
        name = f"buyer{number}"
        query("INSERT INTO customers VALUES (%s, %s)", name, hash_password(name, password_of(name)))


if __name__ == "__main__":
    main(int(sys.argv[1]))
