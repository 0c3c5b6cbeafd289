// Each commit of the benchmark replaces this file. It may edit the response, or return false to send none.
export const release = "baseline"
export default () => undefined
