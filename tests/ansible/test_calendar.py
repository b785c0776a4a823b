"""A cluster that nobody touches keeps working for two years, with the defaults of the roles."""

import re
from datetime import datetime, timedelta
from zoneinfo import ZoneInfo, available_timezones

import jinja2
import pytest

from tests.ansible import role_docs
from tests.ansible.plugins import PROJECT

TWO_YEARS, WARNING_DAYS = 731, 90


def defaults(role):
    return role_docs.load(PROJECT / "roles" / role / "defaults" / "main.yml")


def renew_days(days):
    template = jinja2.Template(defaults("elastickv_certificates")["elastickv_certificates_renew_days"])
    return int(template.render(elastickv_certificates_days=days))


def test_each_run_leaves_certificates_for_two_years():
    days = defaults("elastickv_certificates")["elastickv_certificates_days"]
    assert TWO_YEARS < renew_days(days) < days <= 825
    assert renew_days(90) == 45
    for path in (PROJECT / "roles").glob("*/tasks/*.yml"):  # the CA, and the certificates of endpoints and Prometheus
        for fixed in re.findall(r"not_after: \+(\d+)d", path.read_text()):
            assert int(fixed) > TWO_YEARS + WARNING_DAYS, path


def zones_that_skip(first, names):
    """For a time that does not exist, fold=0 gives the offset before the change, and fold=1 the larger one after it."""
    times = [(local, local.replace(fold=1)) for local in (first + timedelta(days) for days in range(TWO_YEARS))]
    offsets = {name: ZoneInfo(name).utcoffset for name in names}
    return {name for name, offset in offsets.items() for before, after in times if offset(before) < offset(after)}


@pytest.mark.parametrize("variable", ["elastickv_backup_calendar", "elastickv_backup_verify_calendar"])
def test_the_times_of_the_timers_exist_on_every_day_in_every_time_zone(variable):
    """systemd skips a time that daylight saving time leaves out."""
    first = datetime.fromisoformat(defaults("elastickv_backup")[variable].replace("*-*-*", "2027-01-01"))
    assert len(available_timezones()) > 300
    assert zones_that_skip(first, available_timezones()) == set()
    assert zones_that_skip(first.replace(hour=2, minute=30), ["Europe/Berlin", "UTC"]) == {"Europe/Berlin"}
