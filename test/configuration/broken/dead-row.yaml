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
    - { id: D1, when: { any: worse }, then: rollback }
    - { id: D2, when: { critical: worse }, then: halt }
    - { id: D3, when: { all: ok }, then: advance }
