"""The expressions of APPLY and FILTER."""

from contextlib import suppress

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from elastickv.redis_api.codecs.errors import RedisError
from elastickv.redis_api.search.aggregation.replies import flattened
from elastickv.redis_api.search.expressions.effort import ResourceMeter
from elastickv.redis_api.search.expressions.functions import FUNCTIONS
from elastickv.redis_api.search.expressions.operators import OPERATORS
from elastickv.redis_api.search.expressions.parser import Expression
from tests.kit.soak import in_soak

ROW = {
    b"n": 6.0,
    b"text": b"hello",
    b"list": (b"a", 1.0),
    b"a-b": 2.0,
    b"time": 1709210096.5,
    b"long": b"x" * (1 << 20),
}


def value_of(text, work=lambda steps: None):
    """As a reply has it."""
    effort = ResourceMeter(work, lambda size: None)
    expression = Expression(text.encode() if isinstance(text, str) else text, {b"p": b"7"}, effort)
    return flattened({b"": expression.evaluate(ROW)}, effort)[0][1]


CASES = r"""
1 + 2 * 3 - 4 / 8 → 6.5 ; 10 - 3 - 2 → 5 ; 2 ^ 3 ^ 2 → 512 ; 2*3^2 % 5 → 3 ; -7 % 4 → -3 ; 5.5 % 2 → 1.5
@n-1 → 5 ; -@n → -6 ; 2^-1 → 0.5 ; -2^2 → 4 ; @a\-b * $p → 14 ; 1e3 + .5 → 1000.5 ; 2/3 → 0.666666666667
2^53 → 9007199254740992 ; 2^70 → 1.18059162072e+21 ; 0 * -1 → 0 ; +inf → inf ; inf - inf → nan
1 / 0 → nan ; 1 % 0 → nan ; inf % 2 → nan ; 0 ^ -1 → inf ; -8 ^ 0.5 → nan ; 10 ^ 999 → inf ; -10 ^ 999 → -inf
"3" + "" → 3 ; "10" < "9" → 1 ; "10" < 9 → 0 ; "" == 0 → 1 ; "a" == 0 → 0 ; "a" != 0 → 1 ; 1 + 1 == 2 → 1
0 || "a" → 1 ; 1 && "" → 0 ; 1 || 0 && 0 → 1 ; 0 && "a" + 1 → 0 ; !0 && 0 → 0 ; !@text == 'bye' → 1
@missing + 1 → null ; @missing < 1 → 0 ; @missing == NULL → 1 ; @missing != 0 → 1 ; strlen(@missing) → null
exists(@missing) → 0 ; exists(0) → 1 ; case(@n > 5, "many", "a" + 1) → many ; case(@missing, 1, 2) → 2
abs(-2) → 2 ; CEIL(-0.5) → 0 ; floor(-0.5) → -1 ; floor(-inf) → -inf ; sqrt(-1) → nan ; sqrt("a") → nan
log(0) → -inf ; log(-1) → nan ; log2("8") → 3 ; exp(1) → 2.71828182846 ; exp(999) → inf ; ceil(0/0) → nan
upper('größe') → GRÖSSE ; lower("ÄB") → äb ; upper(1) → null ; strlen("ä") → 2 ; 'it\'s \d' → it's \d
startswith(@text, "he") → 1 ; startswith("", "he") → 0 ; contains(@text, "l") → 2 ; contains(@text, "") → 6
substr(@text, 1, 2) → el ; substr(@text, -2, 9) → lo ; substr(@text, 1, -1) → ell ; strlen(substr(@text, -9, 2)) → 0
strlen(substr(@text, 9, inf)) → 0 ; to_number("1e2") → 100 ; strlen(to_str(1.5)) → 3
format("%s: %s%% %s", @text, @n, @missing) → hello: 6% (null) ; split(" a, b,,c ") → a|b|c
split("a-b/.c", "-/", ".") → a|b|c
timefmt(@time) → 2024-02-29T12:34:56Z ; timefmt(-1) → 1969-12-31T23:59:59Z
timefmt(0, "%a %-d %b, %s%%") → Thu 1 Jan, 0%
timefmt(inf) → null ; timefmt("a") → null ; timefmt(0, "") → null
minute(@time) → 1709210040 ; hour(@time) → 1709208000 ; day(@time) → 1709164800 ; month(@time) → 1706745600
dayofweek(@time) → 4 ; dayofmonth(@time) → 29 ; dayofyear(@time) → 59 ; monthofyear(@time) → 1 ; year(@time) → 2024
year("") → 1970 ; year(-1) → null ; year("a") → null ; year(1e30) → null
parsetime("2024-02-29T12:34:56Z", "%FT%TZ") → 1709210096 ; parsetime("2024-02-29 and more", "%F") → 1709164800
parsetime("Thu, 29 February 24 1:34 PM +01:00", "%a, %e %B %y %I:%M %p %z") → 1709210040
parsetime("2024 060", "%Y %j") → 1709164800
parsetime("77", "%s") → 77 ; parsetime("2024-13-01", "%F") → null ; parsetime("a", "b") → null
parsetime("a", "") → -2209075200
geodistance("0,0", "0,1") → 111226.3 ; geodistance(0, 0, "0,1") → 111226.3 ; geodistance("0 0", 0, 1) → 111226.3
geodistance(0, 0, 0, 1) → 111226.3 ; geodistance("here", "0,1") → nan ; geodistance(0, 91, 0, 0) → nan
"""


@pytest.mark.parametrize("line", CASES.strip().splitlines())
def test_values(line):
    for case in line.split(" ; "):
        text, expected = case.split(" → ")
        value = value_of(text)
        assert (
            b"null" if value is None else b"|".join(value) if isinstance(value, list) else value
        ).decode() == expected, text


@pytest.mark.parametrize(
    ("text", "cause"),
    [
        ("", "offset 0 of the expression, near the end: expected a value"),
        ("1 2", "offset 2 of the expression, near '2': expected an operator"),
        ("(1", "expected )"),
        ("1 = 1", "unexpected character"),
        ("'open", "must end within"),
        ("price", "the name of a property begins with @"),
        ("concat('a', 'b')", "unknown function"),
        ("matched_terms()", "matched_terms is not supported"),
        ("parsetime('a')", "parsetime takes 2 arguments, not 1"),
        ("parsetime('1', '%U')", "'%U' in the format of parsetime is not supported"),
        ("$q", "No such parameter 'q'"),
        ("@text * 2", "the operator * needs a number, not the text 'hello'"),
        ("@text < 2", "the operator < needs a number"),
        ("@list + 1", "not an array"),
        ("strlen(1)", "strlen needs a text, not the number 1"),
        ("contains('a', 1)", "contains needs a text"),
        ("timefmt(0, 0)", "timefmt needs a text"),
        ("format('%d', 1)", "format knows only %s and %%"),
        ("format('%s')", "too few arguments"),
        ("format('%s!', @long)", "more than 1048576 bytes"),
    ],
)
def test_errors_name_their_cause(text, cause):
    with pytest.raises(RedisError) as raised:
        value_of(text)
    assert cause in raised.value.text.decode()


@pytest.mark.parametrize(
    ("make", "most"),
    [
        ("1".ljust, 256 << 10),
        (lambda count: "'" + "x" * (count - 2) + "'", 16 << 10),
        (lambda count: "abs(" * (count - 1) + "1" + ")" * (count - 1), 64),
        (lambda count: "!" * (count - 1) + "1", 64),
        (lambda count: "^".join("1" * count), 64),
        (lambda count: f"timefmt(0, '{'x' * count}')", 1024),
        (lambda count: f"split(substr(@long, 0, {count - 1}), 'x')", 16_384),
    ],
)
def test_an_expression_at_a_limit_works_and_a_larger_one_is_refused(make, most):
    assert value_of(make(most)) is not None
    with pytest.raises(RedisError) as raised:
        value_of(make(most + 1))
    assert b"%d" % most in raised.value.text


def test_a_thousand_alternatives_are_one_level():
    assert value_of(" || ".join(f"(@text == 'route {number}' && @n <= 0.5)" for number in range(1000))) == b"0"


def test_long_texts_count_as_work():
    steps = []
    assert value_of("@long == @long", steps.append) == b"1"
    assert sum(steps) >= 2048


ATOMS = [
    "0",
    "-1",
    "0.5",
    "1e308",
    "-1e308",
    "1e18",
    "3e16",
    "inf",
    "-inf",
    "(0/0)",
    "null",
    "@n",
    "@text",
    "@list",
    "@time",
    "@missing",
    "$p",
    "''",
    "'a'",
    "'1,2'",
    "'%s'",
    "'%'",
    "'ä\x00'",
    "'%F%z'",
    "'%Ey%^b%Q'",
    "'0000-01-01Z'",
    "'%y%j%I%p'",
    "'991231am'",
]
OPERATOR_SYMBOLS = [*[symbol.decode() for symbol in OPERATORS], "&&", "||"]


def calls_of(arguments):
    def call(name):
        least, most = FUNCTIONS[name].least, min(FUNCTIONS[name].most, 4)
        return st.lists(arguments, min_size=least, max_size=most).map(
            lambda found: f"{name.decode()}({','.join(found)})"
        )

    return st.sampled_from(list(FUNCTIONS)).flatmap(call)


WELL_FORMED = st.recursive(
    st.sampled_from(ATOMS),
    lambda inner: calls_of(inner) | st.builds("({}{}{})".format, inner, st.sampled_from(OPERATOR_SYMBOLS), inner),
    max_leaves=6,
)
PIECES = [*ATOMS, *OPERATOR_SYMBOLS, *"()!,@$\\\"' ", "case(", "substr(", "split("]
MALFORMED = st.lists(st.sampled_from(PIECES).map(str.encode) | st.binary(max_size=3), max_size=12).map(b"".join)


@settings(max_examples=in_soak(2000))
@given(WELL_FORMED | MALFORMED)
def test_any_expression_has_a_value_or_a_clear_error(text):
    with suppress(RedisError):
        assert isinstance(value_of(text), bytes | list | None)


def test_each_function_and_operator_takes_each_pair_of_odd_values():
    forms = [f"{{}} {symbol} {{}}" for symbol in OPERATOR_SYMBOLS]
    for name, function in FUNCTIONS.items():
        forms.append(
            f"{name.decode()}({', '.join(['{0}', '{1}', '{1}'][: max(function.least, min(function.most, 2))])})"
        )
    for text in {form.format(one, other) for form in forms for one in ATOMS for other in ATOMS}:
        with suppress(RedisError):
            assert isinstance(value_of(text), bytes | list | None)
