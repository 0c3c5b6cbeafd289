// Each commit of the benchmark replaces this file. A patch has the functions `before` and `after`.
export const patches = []
