"""Limits the size of Locust's own statistics, which otherwise grow with every second, request name and error text."""

from __future__ import annotations

from typing import Any

from locust.stats import StatsError

#: These limits and this name equal MAX_SERIES, MAX_REASONS and OTHER of node/metrics/series/series.ts.
MAX_NAMES = 5000
MAX_ERRORS = 500
OTHER = "__other__"
#: The total number of per-second counts kept for all request names. That is an hour each for five names.
MAX_SECONDS = 18_000
#: Locust computes the current rates from the last 12 seconds.
MIN_SECONDS = 20


def bound_keys(stats: Any) -> None:
    """Counts names and errors beyond the limits under OTHER. The run's results do not use these statistics."""
    log_request, log_error = stats.log_request, stats.log_error

    def kept(method: Any, name: Any) -> tuple[Any, Any]:
        has_room = len(stats.entries) < MAX_NAMES or (name, method) in stats.entries
        return (method, name) if has_room else (OTHER, OTHER)

    def request(method: Any, name: Any, response_time: Any, content_length: Any) -> None:
        if len(stats.entries) >= MAX_NAMES:
            method, name = kept(method, name)
        log_request(method, name, response_time, content_length)

    def failure(method: Any, name: Any, error: Any) -> None:
        method, name = kept(method, name)
        has_room = len(stats.errors) < MAX_ERRORS or StatsError.create_key(method, name, error) in stats.errors
        log_error(method, name, error if has_room else OTHER)

    stats.log_request, stats.log_error = request, failure


def forget_old_seconds(stats: Any) -> None:
    """Drops each request name's oldest per-second counts. The overall counts stay, at a cost of 0.4 MB an hour."""
    kept = max(MIN_SECONDS, MAX_SECONDS // max(1, len(stats.entries)))
    for entry in stats.entries.values():
        for counts in (entry.num_reqs_per_sec, entry.num_fail_per_sec):
            # Let MIN_SECONDS extra entries accumulate first, so that not every call has to sort.
            if len(counts) > kept + MIN_SECONDS:
                for second in sorted(counts)[:-kept]:
                    del counts[second]
