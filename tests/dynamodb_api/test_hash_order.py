import pytest

from elastickv.dynamodb_api.model.hash_order import in_hash_order


@pytest.mark.parametrize(
    ("words", "as_many", "usual"),
    [  # from responses of AWS
        ("pk sk a b c", "sk a b pk c", "a b c sk pk"),
        ("pk sk", "sk pk", "sk pk"),
        (
            "ProductId CreatedTime ProductDescription ProductName",
            "ProductId CreatedTime ProductDescription ProductName",
            "CreatedTime ProductName ProductId ProductDescription",
        ),
        ("my-hash my-string my-int", "my-string my-int my-hash", "my-int my-hash my-string"),
        ("\u00e4 \U0001f600 a", "\u00e4 \U0001f600 a", "a \u00e4 \U0001f600"),
    ],
)
def test_names_have_the_order_of_a_hash_set(words: str, as_many: str, usual: str) -> None:
    given = words.split()
    assert in_hash_order(given, len(given)) == as_many.split()
    assert in_hash_order(given) == usual.split()


def test_the_capacity_doubles_after_twelve_names() -> None:
    """With 16 buckets, q (113) and A (65) are in the same one; with 32 they are not."""
    names = list("qAbcdefghijk")
    assert in_hash_order(names)[:2] == ["q", "A"]
    assert in_hash_order([*names, "l"])[0] == "A"


def test_repeated_names_are_removed() -> None:
    assert in_hash_order(["b", "a", "b"]) == ["a", "b"]
    assert in_hash_order([]) == []
