import type { Digest } from "../core/model/ids.ts"
import type { RegistryCopy, RegistryLogin } from "./containers.ts"
import type { Provenance } from "./provenance.ts"

/** Images that servers fetch from a registry instead of from each other. */
export interface ImageRegistry {
  /**
   * Pushes an image of this server once and records its address. Undefined without a configured registry;
   * throws if the registry refuses or cannot be reached.
   */
  publish(origin: Provenance, signal: AbortSignal): Promise<RegistryCopy | undefined>
  /** The login for a base image. There is none for the repository of releases, which all applications share. */
  loginForBase(repository: string): Promise<RegistryLogin | undefined>
  /** Pulls an image that was built elsewhere, by its address with a digest. Throws with a sentence. */
  take(address: string, signal: AbortSignal): Promise<{ readonly image: Digest; readonly copy: RegistryCopy }>
  /**
   * Pulls an image from the registry that its origin names. Throws, with a sentence, unless the result is
   * this image of this commit.
   */
  pull(origin: Provenance, signal: AbortSignal): Promise<void>
}
