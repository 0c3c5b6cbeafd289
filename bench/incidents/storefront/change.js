// Each commit of the benchmark replaces this file with the patch of its case.
export const release = "baseline"
