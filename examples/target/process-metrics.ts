// Reports the CPU time and the memory of the target's process, under the names that Prometheus clients use.

export function processMetrics(): string {
  const { user, system } = process.cpuUsage();
  const metrics = [
    ["process_cpu_seconds_total", "counter", (user + system) / 1e6],
    ["process_resident_memory_bytes", "gauge", process.memoryUsage.rss()],
    ["process_start_time_seconds", "gauge", Math.round(performance.timeOrigin / 1000)],
  ];
  return metrics.map(([name, type, value]) => `# TYPE ${name} ${type}\n${name} ${value}\n`).join("");
}
