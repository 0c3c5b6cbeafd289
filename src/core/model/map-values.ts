export const mapValues = <From, To>(
  all: Readonly<Record<string, From>>,
  map: (one: From) => To,
): Record<string, To> => Object.fromEntries(Object.entries(all).map(([key, one]) => [key, map(one)]))
