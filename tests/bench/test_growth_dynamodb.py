from tests.bench.growth import dynamodb_cases
from tests.bench.growth.dynamodb_data import TARGETS


def test_each_operation_has_a_case() -> None:
    assert {case.command for case in dynamodb_cases.cases()} == set(TARGETS)
