# Input variables.

variable "name" {
  description = "The cluster's name."
  type        = string
}

variable "region" {
  description = "Where it is made."
  type        = string
}

variable "nodes" {
  description = "By name, each with the text of its node.yaml."
  type        = map(object({ zone = string, configuration = string }))
}

variable "network" {
  description = "What exists in the region; subnets by zone."
  type = object({
    vpc_id          = string
    subnets         = map(string)
    ami             = string
    join_secret_arn = string
    key_name        = optional(string)
  })
}

variable "dns_zone" {
  description = "The zone of Route 53 for the nodes' names."
  type        = object({ id = string, name = string })
}

variable "cluster_cidrs" {
  description = "Where all nodes and load balancers are."
  type        = set(string)
}

variable "trusted_proxies" {
  description = "The networks whose X-Forwarded-For names the client."
  type        = set(string)
}

variable "operator_cidrs" {
  description = "Who may reach SSH and the port for administration."
  type        = set(string)
}

variable "package" {
  description = "The Debian package in S3, as BUCKET/KEY, and its checksum."
  type        = object({ object = string, sha256 = string })
}

variable "machine" {
  description = "The instance type, and the size of the data volume."
  type        = object({ type = string, disk_gib = number })
}

variable "history" {
  description = "The bucket for old segments, with the section `archive` of node.yaml; null for none."
  type = object({
    region      = string
    bucket_arn  = string
    objects_arn = string
    section     = object({ url = string, after_days = number, keep_replaced_days = number })
  })
}
