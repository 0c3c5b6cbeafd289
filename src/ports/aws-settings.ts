import { type Static, Type } from "typebox"

export const awsRegionPattern = "[a-z]{2,4}(-[a-z]+)+-[0-9]{1,2}"

/** The file that a build adds to an artifact: the AMI of each AWS Region, as a JSON object. */
export const machineImagesFile = ".immunity-images.json"

/** The `platform` of a region on AWS, with defaults filled in. Durations are in milliseconds. */
export const AwsSettings = Type.Object({
  aws: Type.Object(
    {
      region: Type.String({ pattern: `^${awsRegionPattern}$` }),
      /** The name or ID of the user's launch template. */
      launchTemplate: Type.String(),
      launchTemplateVersion: Type.String(),
      instanceType: Type.Optional(Type.String()),
      subnets: Type.Array(Type.String(), { minItems: 1 }),
      /** The ARN of the listener rule; absent for an application that serves no HTTP. */
      rule: Type.Optional(Type.String()),
      port: Type.Integer(),
      /** The HTTP statuses that pass the health check; absent: 200-399, as on other platforms. */
      healthCodes: Type.Optional(Type.String()),
      stickiness: Type.Optional(Type.Integer()),
      metricsDelay: Type.Integer(),
      /** How long a new instance may fail its health check. */
      startTimeout: Type.Integer(),
      tags: Type.Record(Type.String(), Type.String()),
    },
    { additionalProperties: false },
  ),
})

export type AwsSettings = Static<typeof AwsSettings>["aws"]
