# The agents push their metrics, so this Prometheus scrapes nothing.
global: {}
storage:
  tsdb:
    # The window exceeds the 12 minutes for which agents queue samples, because other agents may have pushed newer ones
    # meanwhile.
    out_of_order_time_window: 15m
