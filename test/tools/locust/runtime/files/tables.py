"""Reads some tables and changes others, and prints the names that own_state.py reports. It runs in pandas' folder."""

import json
import sys

from loadswarm_locust.own_state import OwnState

sys.path.append("")

import numpy  # noqa: E402
import pandas  # noqa: E402


def table():
    times = pandas.date_range("2020-01-01", periods=500)
    lists = [[] for _ in times]
    return pandas.DataFrame({"id": range(500), "lang": ["en", None] * 250, "at": times, "tags": lists, "x": numpy.nan})


read, cell, column, shorter, inner = (table() for _ in range(5))
read_series, series = table()["id"].copy(), table()["id"].copy()
read_array, array = numpy.arange(500), numpy.arange(500)
held = {"by_lang": table().set_index("lang"), "groups": table().groupby("lang"), "draw": table().sample}
rows = table().itertuples()


def main():
    names = []
    watched = OwnState(lambda _value: False, names.extend)
    print(read.sample(1)["id"].values, read.iloc[3], read.lang, read.loc[read.id > 7], read.describe(), file=sys.stderr)
    print(read_series.sample(), read_series[3], bytes(memoryview(read_array))[:1], read_array[::99], file=sys.stderr)
    print(held["by_lang"].loc["en"], held["groups"].get_group("en"), held["draw"](), file=sys.stderr)
    cell.loc[0, "lang"] = "de"
    column["used"] = False
    shorter.drop(250, inplace=True)
    inner["tags"][0].append(1)
    series[499] = array[0] = -1
    next(rows)
    watched.end()
    print(json.dumps(sorted(names)))


main()
