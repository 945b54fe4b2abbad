groups:
- name: site
  rules:
  - alert: SiteDown
    expr: probe_success{job="site"} == 0
    for: 1m
    annotations:
      summary: "{{ $labels.instance }} does not answer, or answers with an error"
      description: Read the journals of the application and of nginx, and check the certificate.
  - alert: ServerSick
    expr: up{job="sick"}
    for: 1m
    annotations:
      summary: "The application on {{ $labels.instance }} hangs, or answers with an error"
      description: Read the journals of the application and of its watchdog there. If only this server is sick, restart the application.
  - alert: SiteNotProbed
    expr: up{job="site"} == 0
    for: 5m
    annotations:
      summary: "Nothing tests whether {{ $labels.instance }} is up"
      description: Start prometheus-blackbox-exporter on the server that runs Prometheus.
  - alert: SiteCertificateExpires
    expr: probe_ssl_earliest_cert_expiry{job="site"} - time() < 14 * 24 * 3600
    annotations:
      summary: "The certificate of {{ $labels.instance }} expires within two weeks"
      description: Renew it, and run balance.sh with a new version.
- name: heartbeat
  rules:
  - alert: Watchdog
    expr: vector(1)
    annotations:
      summary: This alert always fires, to show that Prometheus and Alertmanager work
      description: Send it only to a heartbeat service, which notifies you when it no longer arrives.
