version: 1
app: papi
start: node server.js
test: node test.js
regions:
  - { name: sandbox, listen: 8101 }
  - { name: production, listen: 8102, gate: button }
metrics: http
freeze: [{ name: weekend, when: "Fri 16:00 - Mon 08:00", zone: Europe/Berln }]
