version: 1
app: papi
start: node server.js
test: node test.js
regions:
  - { name: sandbox, listen: 8101 }
  - { name: production, listen: 8102, gate: button }
metrics: { list: { error_rate: { tolerate: "0.2" } } }
