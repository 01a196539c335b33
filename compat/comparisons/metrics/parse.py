"""Parses exporter output with the official Prometheus client and prints the samples as JSON."""

import json
import sys

from prometheus_client.parser import text_string_to_metric_families

families = list(text_string_to_metric_families(sys.stdin.read()))
json.dump(
    [
        {
            "name": family.name,
            "type": family.type,
            # Values are strings because JSON has no NaN.
            "samples": [[sample.name, sample.labels, str(sample.value)] for sample in family.samples],
        }
        for family in families
    ],
    sys.stdout,
)
