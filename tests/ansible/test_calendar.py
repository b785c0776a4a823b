"""A cluster that nobody touches keeps working for two years, with the defaults of the roles."""

import re
from datetime import UTC, datetime, timedelta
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


@pytest.mark.parametrize("variable", ["elastickv_backup_calendar", "elastickv_backup_verify_calendar"])
def test_the_times_of_the_timers_exist_on_every_day_in_every_time_zone(variable):
    """systemd skips a time that daylight saving time leaves out."""
    first = datetime.fromisoformat(defaults("elastickv_backup")[variable].replace("*-*-*", "2027-01-01"))
    zones = [ZoneInfo(name) for name in available_timezones()]
    assert len(zones) > 300
    times = [first + timedelta(days) for days in range(TWO_YEARS)]
    skipped = {
        zone.key
        for zone in zones
        for local in times
        if local.replace(tzinfo=zone).astimezone(UTC).astimezone(zone).replace(tzinfo=None) != local
    }
    assert skipped == set()
