/** Tells an agent the Node of a release. It is a variable, because older agents reject unknown fields. */
export const nodeVariable = "IMMUNITY_NODE_VERSION"
