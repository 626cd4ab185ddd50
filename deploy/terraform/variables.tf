# `only1mcp plan` writes these to aws/terraform.tfvars.json. You supply those from `networks` on.

variable "name" {
  description = "The cluster's name."
  type        = string
}

variable "domain" {
  description = "Becomes a private zone of Route 53, which hides other names beneath it from the VPCs."
  type        = string
}

variable "primary_region" {
  description = "Where the buckets are."
  type        = string
}

variable "nodes" {
  description = "By region, then by name."
  type        = map(map(object({ zone = string, standby = bool, configuration = string })))
}

variable "health_check" {
  description = "As modules/balancer takes it; null for no load balancers."
  type        = any
}

variable "archive" {
  description = "As modules/archive takes its settings; null for no archive."
  type        = any
}

variable "trusted_proxies" {
  description = "The networks of your own HTTP proxies. public_subnets or balancer_subnets are added."
  type        = set(string)
  default     = []
}

variable "networks" {
  description = "By region. The VPCs have to reach each other, AWS's services and the upstreams."
  type = map(object({
    vpc_id           = string
    cidr             = string
    subnets          = map(string)            # by zone
    ami              = string                 # Debian, with cloud-init and the AWS command line
    join_secret_arn  = string                 # in this region's Secrets Manager; the same text in each region
    key_name         = optional(string)       # for SSH
    certificate_arn  = optional(string)       # of the load balancer
    public_subnets   = optional(list(string)) # without them the load balancer is internal
    balancer_subnets = optional(list(string)) # of an internal load balancer; default: the nodes' subnets, and nodes see its address
  }))

  validation {
    condition = alltrue(flatten([
      for region, nodes in var.nodes : [for node in nodes : can(var.networks[region].subnets[node.zone])]
    ]))
    error_message = "Give a network for each region of the plan, with a subnet for each of its zones."
  }
  validation {
    condition = var.health_check == null || alltrue([
      for one in var.networks : one.certificate_arn != null && length(coalesce(one.public_subnets, one.balancer_subnets, values(one.subnets))) > 1
    ])
    error_message = "Each region's load balancer needs a certificate_arn, and subnets in two zones."
  }
}

variable "package" {
  description = "The Debian package in S3, as BUCKET/KEY, and its checksum."
  type        = object({ object = string, sha256 = string })

  validation {
    condition     = can(regex("^[a-z0-9.-]+/[\\w./+~-]+ [0-9a-f]{64}$", "${var.package.object} ${var.package.sha256}"))
    error_message = "Write the object as BUCKET/KEY, and its SHA-256 as 64 hexadecimal digits."
  }
}

variable "client_cidrs" {
  description = "Who may reach the load balancers."
  type        = set(string)
}

variable "operator_cidrs" {
  description = "Who may reach SSH and the port for administration."
  type        = set(string)
}

variable "machine" {
  description = "A type with NVMe disks, for the package's CPU architecture, and the size of the data volume."
  type        = object({ type = optional(string, "m7i.large"), disk_gib = optional(number, 100) })
  default     = {}
}

variable "use_standby" {
  description = "Whether standby nodes get calls, too."
  type        = bool
  default     = false
}

variable "history" {
  description = "Moves old segments from the nodes' disks to a new bucket in the primary region; null keeps them on disk."
  type = object({
    after_days         = optional(number, 90) # as in the section `archive` of node.yaml
    keep_replaced_days = optional(number, 35) # the same
    keep_deleted_days  = optional(number, 30) # how long a deleted or overwritten object can be restored
  })
  default = null

  validation {
    condition = var.history == null ? true : (
      alltrue([for days in values(var.history) : days >= 0 && days == floor(days)]) && var.history.keep_deleted_days >= 1
    )
    error_message = "Give whole numbers of days, and at least 1 for keep_deleted_days."
  }
}
