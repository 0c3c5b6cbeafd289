# An agent's namespace and its minimal permissions: kubectl apply --filename namespace.yaml
apiVersion: v1
kind: Namespace
metadata:
  name: shop
  labels: { pod-security.kubernetes.io/enforce: restricted }
---
apiVersion: v1
kind: ServiceAccount
metadata: { name: immunity, namespace: shop }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: { name: immunity, namespace: shop }
rules:
  - { apiGroups: [""], resources: [pods], verbs: [list, watch, create, patch, delete] }
  - { apiGroups: [""], resources: [pods/log], verbs: [get] }
  - { apiGroups: [""], resources: [secrets], verbs: [create, delete] }
  - { apiGroups: [""], resources: [events], verbs: [create] }
  - { apiGroups: [apps], resources: [replicasets], verbs: [list, watch, create, patch, delete] }
  - { apiGroups: [batch], resources: [jobs], verbs: [create, delete] }
  - { apiGroups: [policy], resources: [poddisruptionbudgets], verbs: [create, patch] }
  - { apiGroups: [autoscaling], resources: [horizontalpodautoscalers], verbs: [list, watch, create, patch] }
  - { apiGroups: [coordination.k8s.io], resources: [leases], verbs: [get, create, patch, delete] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: { name: immunity, namespace: shop }
subjects: [{ kind: ServiceAccount, name: immunity, namespace: shop }]
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: immunity }
---
# Optional: lets the agent move the only pod of a pool before its node is drained.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: { name: immunity-nodes-shop }
rules:
  - { apiGroups: [""], resources: [nodes], verbs: [list, watch] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: { name: immunity-nodes-shop }
subjects: [{ kind: ServiceAccount, name: immunity, namespace: shop }]
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: immunity-nodes-shop }
