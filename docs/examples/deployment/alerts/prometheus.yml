# Scrapes every member, probes the site through the blackbox exporter, and sends the alerts to a local Alertmanager.
global:
  scrape_interval: 15s
  evaluation_interval: 15s
rule_files: [serf-alerts.yml, site-alerts.yml]
alerting:
  alertmanagers:
  - static_configs:
    - targets: ["127.0.0.1:9093"]
scrape_configs:
- job_name: serf
  # If the agents have tokens, uncomment both lines, and put the read-only token into that file.
  # authorization: { credentials_file: /etc/prometheus/serf-token }
  http_sd_configs: &members
  - url: http://127.0.0.1:7374/v1/targets?port=7374
    refresh_interval: 15s
    # authorization: { credentials_file: /etc/prometheus/serf-token }
  relabel_configs:
  - { source_labels: [__meta_serf_node], target_label: instance }
# Has a target for each server that a watchdog has tagged. Only the target's existence counts, not its answer.
- job_name: sick
  metrics_path: /healthz
  http_sd_configs: *members
  relabel_configs:
  - { action: labelmap, regex: __meta_serf_tag_sick_.+, replacement: __tmp_sick }
  - { action: keep, source_labels: [__tmp_sick], regex: .+ }
  - { source_labels: [__meta_serf_node], target_label: instance }
- job_name: site
  metrics_path: /probe
  params: { module: [http_2xx] }
  file_sd_configs:
  - files: ["sites/*.yml"]
  relabel_configs:
  - { source_labels: [__address__], target_label: __param_target }
  - { source_labels: [__address__], target_label: instance }
  - { target_label: __address__, replacement: "127.0.0.1:9115" }
