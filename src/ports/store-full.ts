/** The disk, or the size that the store is allowed, is used up. Acknowledged writes are kept. */
export class StoreFull extends Error {
  override readonly name = "StoreFull"

  constructor(path: string) {
    super(
      `the disk that holds the store ${path} is full: nothing was written. Free some space and try again.`,
    )
  }
}
