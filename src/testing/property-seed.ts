// Makes property-based tests repeatable. Set IMMUNITY_TEST_SEED to try other inputs.
import * as fc from "fast-check"

fc.configureGlobal({ seed: Number(process.env.IMMUNITY_TEST_SEED ?? 1) })
