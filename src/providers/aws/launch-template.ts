import type {
  _InstanceType,
  LaunchTemplateBlockDeviceMapping,
  RequestLaunchTemplateData,
  ResponseLaunchTemplateData,
} from "@aws-sdk/client-ec2"
import type { AwsSettings } from "../../ports/aws-settings.ts"
import type { GroupRequest } from "../../ports/compute.ts"
import type { Clients } from "./clients.ts"
import { ignoring } from "./errors.ts"
import { type Tags, tag, tagList, tagsOf } from "./names.ts"
import { userData } from "./user-data.ts"

export type TemplateRequest = {
  readonly group: GroupRequest
  readonly settings: AwsSettings
  readonly image: string
  readonly tags: Tags
  readonly parameters: readonly string[]
}

/**
 * Copies the user's launch template for one group. A new version of the user's template could not carry our tags,
 * and would change `$Latest` for everything else that uses it.
 */
export async function createLaunchTemplate(clients: Clients, request: TemplateRequest): Promise<void> {
  const { group, settings, image, tags, parameters } = request
  const { launchTemplate: source, launchTemplateVersion: version, instanceType } = settings
  const base = await readLaunchTemplate(clients, settings)
  if (!base)
    throw new Error(
      `the launch template ${source} has no version ${version}; correct aws.launchTemplateVersion`,
    )
  const {
    Operator: _operator,
    InstanceRequirements: _requirements,
    TagSpecifications = [],
    ...inherited
  } = base
  const InstanceType = (instanceType as _InstanceType | undefined) ?? base.InstanceType
  if (InstanceType === undefined)
    throw new Error(`the launch template ${source} has no instance type; set aws.instanceType`)
  const tagged = (["instance", "volume"] as const).map((ResourceType) => {
    const own = TagSpecifications.find((one) => one.ResourceType === ResourceType)?.Tags
    return { ResourceType, Tags: tagList({ Name: group.id, ...tagsOf(own), ...tags }) }
  })
  const LaunchTemplateData = {
    ...inherited,
    ImageId: image,
    BlockDeviceMappings: base.BlockDeviceMappings?.flatMap(withoutRootSnapshot),
    InstanceType,
    UserData: userData(group, settings, parameters, base.UserData),
    TagSpecifications: [
      ...tagged,
      ...TagSpecifications.filter(
        ({ ResourceType }) => ResourceType !== "instance" && ResourceType !== "volume",
      ),
    ],
  } as RequestLaunchTemplateData
  const created = await clients.ec2
    .createLaunchTemplate({
      LaunchTemplateName: group.id,
      LaunchTemplateData,
      TagSpecifications: [{ ResourceType: "launch-template", Tags: tagList(tags) }],
    })
    .catch(ignoring("InvalidLaunchTemplateName.AlreadyExists"))
  if (created) return
  const existing = await launchTemplateTags(clients, group.id)
  if (!existing) throw new Error(`the launch template ${group.id} exists, but AWS does not list it yet`)
  if (existing[tag.owner] !== tags[tag.owner] || existing[tag.digest] !== tags[tag.digest])
    throw new Error(
      `a launch template named ${group.id} already exists and belongs to another installation or release; delete it, or rename the application`,
    )
}

/** The version of the user's launch template that the settings name. */
export async function readLaunchTemplate(
  { ec2 }: Clients,
  settings: AwsSettings,
): Promise<ResponseLaunchTemplateData | undefined> {
  const { LaunchTemplateVersions } = await ec2.describeLaunchTemplateVersions({
    ...launchTemplateOf(settings),
    Versions: [settings.launchTemplateVersion],
  })
  return LaunchTemplateVersions?.[0]?.LaunchTemplateData
}

export const launchTemplateOf = ({
  launchTemplate: source,
}: AwsSettings): { readonly LaunchTemplateId: string } | { readonly LaunchTemplateName: string } =>
  /^lt-[0-9a-f]{8,17}$/.test(source) ? { LaunchTemplateId: source } : { LaunchTemplateName: source }

/** EC2 reserves these device names for the root volume, and refuses any snapshot there but the AMI's own. */
function withoutRootSnapshot(
  mapping: LaunchTemplateBlockDeviceMapping,
): readonly LaunchTemplateBlockDeviceMapping[] {
  const { SnapshotId, ...Ebs } = mapping.Ebs ?? {}
  if (SnapshotId === undefined || !/^(\/dev\/)?(sda1|xvda)$/.test(mapping.DeviceName ?? "")) return [mapping]
  return Object.keys(Ebs).length > 0 ? [{ ...mapping, Ebs }] : []
}

export async function deleteLaunchTemplate(clients: Clients, name: string, owner: string): Promise<void> {
  const tags = await launchTemplateTags(clients, name)
  if (tags?.[tag.owner] === owner)
    await clients.ec2.deleteLaunchTemplate({ LaunchTemplateName: name }).catch(ignoringMissingTemplate)
}

async function launchTemplateTags({ ec2 }: Clients, name: string): Promise<Tags | undefined> {
  const response = await ec2
    .describeLaunchTemplates({ LaunchTemplateNames: [name] })
    .catch(ignoringMissingTemplate)
  const template = response?.LaunchTemplates?.[0]
  return template && tagsOf(template.Tags)
}

const ignoringMissingTemplate = ignoring("InvalidLaunchTemplateName.NotFound")
