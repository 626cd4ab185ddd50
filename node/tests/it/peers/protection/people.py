"""Generates sample contacts. No two share a surname, so finding one says nothing about another."""

import random

from values import Record

GIVEN = "Maria James Wei Fatima José Olga David Priya Zoë Ahmed Emma Kenji Laura René Grace Tom Anna Luis Sarah Björn"
FAMILY = """Lopez Whitaker Zhang Hassan García Petrova Cohen Sharma Müller Farouk Thompson Tanaka Rossi Dubois Okafor
Baker Kowalski Fernández Miller Lindström Nguyen Murphy Schneider Patel Silva Johansson Novak Yilmaz Campbell Moreau
Ivanov Mensah Walker Romano Jensen Castillo Reddy Fischer Bennett Suzuki"""


def contacts(seed: int) -> list[Record]:
    draw, surnames = random.Random(seed), FAMILY.split()
    draw.shuffle(surnames)
    return [
        {
            "id": f"c{number}",
            "name": f"{draw.choice(GIVEN.split())} {surname}",
            "email": f"contact{draw.randrange(1_000, 10_000)}@example.com",
            "phone": f"{draw.choice([212, 312, 415])}-555-01{number:02}",
            "state": "active",
        }
        for number, surname in enumerate(surnames)
    ]
