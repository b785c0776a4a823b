"""Uses Redis OM: program.py URL hash|json"""

import datetime
import os
import struct
import sys

os.environ["REDIS_OM_URL"] = sys.argv[1]  # the import reads it

from redis_om import (
    Coordinates,
    EmbeddedJsonModel,
    Field,
    GeoFilter,
    HashModel,
    JsonModel,
    KNNExpression,
    Migrator,
    VectorFieldOptions,
)

kind = sys.argv[2]
PLANE = VectorFieldOptions.flat(
    type=VectorFieldOptions.TYPE.FLOAT32, dimension=2, distance_metric=VectorFieldOptions.DISTANCE_METRIC.L2
)


class Address(EmbeddedJsonModel, index=True):
    city: str = Field(index=True)


class Person({"hash": HashModel, "json": JsonModel}[kind], index=True):
    name: str = Field(index=True)
    about: str = Field(index=True, full_text_search=True, default="new")
    age: int = Field(index=True, sortable=True)
    joined: datetime.date = Field(index=True, default=datetime.date(2024, 1, 1))
    home: Coordinates = Field(index=True, default=Coordinates(0, 0))
    if kind == "json":
        # In a hash, Redis OM stores a vector as Base64, which no index accepts.
        taste: list[float] = Field([99, 99], index=True, vector_options=PLANE)
        distance: float | None = None
        address: Address = Address(city="nowhere")
        skills: list[str] = Field(index=True, default=[])


def names(*conditions):
    return [person.name for person in Person.find(*conditions).sort_by("age").all()]


anna = Person(name="Anna-Lena", about="She runs marathons", age=38, home=(52.5, 13.4)).save()
Migrator().run()  # the index finds Anna, who exists
Person(name="Bob", about="Running and cooking", age=25, joined=datetime.date(2020, 5, 1)).save()
Person(name="Carla, Jr.", about="Cooks well", age=61).save()

for condition, expected in [
    (Person.name == "Anna-Lena", ["Anna-Lena"]),
    (Person.name == "Carla, Jr.", ["Carla, Jr."]),
    (Person.name != "Bob", ["Anna-Lena", "Carla, Jr."]),
    (Person.name << ["Bob", "Anna-Lena"], ["Bob", "Anna-Lena"]),
    (Person.name.startswith("Ann"), ["Anna-Lena"]),
    (Person.name.endswith("Lena"), ["Anna-Lena"]),
    (Person.about % "run", ["Bob", "Anna-Lena"]),
    (Person.about % "mara*", ["Anna-Lena"]),
    (Person.age > 38, ["Carla, Jr."]),
    (Person.joined < datetime.date(2021, 1, 1), ["Bob"]),
    (Person.home == GeoFilter(longitude=13.41, latitude=52.5, radius=2, unit="km"), ["Anna-Lena"]),
    (~(Person.name == "Bob") & ((Person.age < 30) | (Person.about % "cook")), ["Carla, Jr."]),
]:
    assert names(condition) == expected, Person.find(condition).query
assert [person.age for person in Person.find().sort_by("-age").page(1, 2)] == [38, 25]
if kind == "json":
    anna.update(address=Address(city="New York"), skills=["first aid", "chess"])
    assert names(Person.address.city == "New York") == names(Person.skills << ["first aid"]) == ["Anna-Lena"]
    Person.find(Person.name == "Bob").update(taste=[3, 4])
    Person.find(Person.age == 61).update(taste=[1, 0])
    nearest = Person.find(knn=KNNExpression(2, Person.taste, Person.distance, struct.pack("<2f", 3, 3))).all()
    assert [(person.name, person.distance) for person in nearest] == [("Bob", 1), ("Carla, Jr.", 13)]

for step in map(int, sys.stdin):
    Person(name=f"number {step}", age=100 + step).save()
    assert names(Person.age >= 100) == [f"number {each}" for each in range(step + 1)]
    print(step, flush=True)

Migrator().run()
assert Person.find(Person.age >= 100).delete() == step + 1
Person.find(Person.name == "Bob").update(age=70)
assert names() == ["Anna-Lena", "Carla, Jr.", "Bob"]
