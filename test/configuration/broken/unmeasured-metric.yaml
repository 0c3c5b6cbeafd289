version: 1
app: papi
start: node server.js
metrics: http
regions:
  - { name: sandbox, listen: 8101 }
  - { name: production, listen: 8102, gate: button }
decisions:
  default: hold
  rules:
    - { id: D1, when: { metric: { eror_rate: worse } }, then: rollback }
    - { id: D2, when: { all: ok }, then: advance }
