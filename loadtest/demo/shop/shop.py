"""A small shop: a catalogue, accounts, carts and orders. PostgreSQL has the data, Valkey the sessions and carts.

It runs behind nginx. SHOP_DATABASE and SHOP_CACHE name both servers.
"""

import hashlib
import hmac
import os
import secrets

import redis
from flask import Flask, Response, abort, redirect, request
from markupsafe import escape
from psycopg2.pool import ThreadedConnectionPool

SESSION_SECONDS = 3600
PAGE_SIZE = 12

app = Flask(__name__)
database = ThreadedConnectionPool(1, 8, os.environ["SHOP_DATABASE"])
cache = redis.Redis.from_url(os.environ["SHOP_CACHE"], decode_responses=True)


def query(statement, *values):
    """Runs one statement and returns its rows, or none if it has no result."""
    connection = database.getconn()
    try:
        with connection, connection.cursor() as cursor:
            cursor.execute(statement, values)
            return cursor.fetchall() if cursor.description else []
    finally:
        database.putconn(connection)


def hash_password(name, password):
    """Returns the stored form of a password."""
    return hashlib.scrypt(password.encode(), salt=name.encode(), n=4096, r=8, p=1).hex()


def page(title, *paragraphs):
    """Returns a page. Paragraphs are HTML."""
    body = "".join(f"<p>{paragraph}</p>" for paragraph in paragraphs)
    return Response(f"<!doctype html><title>{escape(title)}</title><h1>{escape(title)}</h1>{body}\n")


def customer():
    """Returns the name of the customer who is logged in, or None."""
    return cache.get(f"session:{request.cookies.get('session', '')}")


def links(products):
    return [f'<a href="/product/{number}">{escape(name)}</a>, {price} €' for number, name, price in products]


@app.get("/")
def catalogue():
    first = max(request.args.get("page", 1, type=int), 1) - 1
    products = query(
        "SELECT id, name, price FROM products ORDER BY id LIMIT %s OFFSET %s", PAGE_SIZE, first * PAGE_SIZE
    )
    return page("Garden shop", *links(products))


@app.get("/product/<int:number>")
def product(number):
    found = query("SELECT name, price, description FROM products WHERE id = %s", number)
    if not found:
        abort(404)
    name, price, description = found[0]
    return page(name, escape(description), f"{price} €")


@app.get("/search")
def search():
    text = request.args.get("q", "")
    products = query(
        "SELECT id, name, price FROM products WHERE position(lower(%s) in lower(name)) > 0 LIMIT %s", text, PAGE_SIZE
    )
    return page(f"Results for {text}", *links(products))


@app.get("/login")
def login_form():
    form = '<form method="post"><input name="user"><input name="password" type="password"><button>Log in</button></form>'
    return page("Log in", form)


@app.post("/login")
def login():
    name, password = request.form.get("user", ""), request.form.get("password", "")
    found = query("SELECT password FROM customers WHERE name = %s", name)
    stored = found[0][0] if found else ""
    # The same work is done for unknown names, so that the time does not tell them apart.
    if not hmac.compare_digest(stored, hash_password(name, password)):
        return page("Log in", "Wrong name or password."), 401
    session = secrets.token_urlsafe(24)
    cache.set(f"session:{session}", name, ex=SESSION_SECONDS)
    answer = redirect("/")
    answer.set_cookie("session", session, secure=True, httponly=True, samesite="Lax")
    return answer


@app.post("/cart")
def add_to_cart():
    name, number = customer(), request.form.get("product", type=int)
    if name is None:
        return redirect("/login")
    if number is None or not query("SELECT 1 FROM products WHERE id = %s", number):
        abort(400)
    cache.rpush(f"cart:{name}", number)
    cache.expire(f"cart:{name}", SESSION_SECONDS)
    return redirect("/cart")


@app.get("/cart")
def cart():
    name = customer()
    if name is None:
        return redirect("/login")
    numbers = [int(number) for number in cache.lrange(f"cart:{name}", 0, -1)]
    products = query("SELECT id, name, price FROM products WHERE id = ANY(%s)", numbers)
    return page("Cart", *links(products))


@app.post("/checkout")
def check_out():
    name = customer()
    if name is None:
        return redirect("/login")
    numbers = [int(number) for number in cache.lrange(f"cart:{name}", 0, -1)]
    if numbers:
        query("INSERT INTO orders (customer, products) VALUES (%s, %s)", name, numbers)
        cache.delete(f"cart:{name}")
    return page("Thank you", f"{len(numbers)} products are on their way.")
