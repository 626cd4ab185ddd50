# Plans the output of `only1mcp plan` for node/plan/ha-deployment.yaml. The provider validates values, and never connects.

mock_provider "aws" {
  mock_data "aws_subnet" {
    defaults = { cidr_block = "10.0.1.0/24" }
  }
  mock_resource "aws_lb" {
    defaults = { arn = "arn:aws:elasticloadbalancing:us-east-1:111122223333:loadbalancer/app/a/1" }
  }
  mock_resource "aws_lb_target_group" {
    defaults = { arn = "arn:aws:elasticloadbalancing:us-east-1:111122223333:targetgroup/a/1" }
  }
  mock_resource "aws_iam_role" {
    defaults = { arn = "arn:aws:iam::111122223333:role/a" }
  }
  mock_resource "aws_kms_key" {
    defaults = { arn = "arn:aws:kms:us-east-1:111122223333:key/1" }
  }
  mock_resource "aws_s3_bucket" {
    defaults = { arn = "arn:aws:s3:::a" }
  }
}

variables {
  client_cidrs   = ["10.0.0.0/8"]
  operator_cidrs = ["10.9.0.0/24"]
  package = {
    object = "packages/only1mcp.deb"
    sha256 = "0000000000000000000000000000000000000000000000000000000000000000"
  }
  networks = { for number, region in ["us-east-1", "eu-west-1"] : region => {
    vpc_id          = "vpc-${number}"
    cidr            = "10.${number}.0.0/16"
    subnets         = { for zone in ["a", "b", "c"] : "${region}${zone}" => "subnet-${number}${zone}" }
    ami             = "ami-${number}"
    join_secret_arn = "arn:aws:secretsmanager:${region}:111122223333:secret:join"
    certificate_arn = "arn:aws:acm:${region}:111122223333:certificate/1"

    balancer_subnets = number == 0 ? ["subnet-x", "subnet-y"] : null
  } }
}

run "as_planned" {
  command = plan
  assert {
    condition     = length(output.nodes) == 12 && length(output.balancers["us-east-1"].targets) == 6
    error_message = "There are twelve nodes, and the two on standby get no calls."
  }
}

run "with_own_proxies" {
  command = plan
  variables {
    trusted_proxies = ["10.0.9.0/28"]
  }
  assert {
    condition     = output.trusted_proxies["us-east-1"] == toset(["10.0.1.0/24", "10.0.9.0/28"])
    error_message = "Nodes trust the load balancer's subnets and the given networks."
  }
  assert {
    condition     = output.trusted_proxies["eu-west-1"] == toset(["10.0.9.0/28"])
    error_message = "Subnets that the load balancer shares with the nodes are not trusted."
  }
}

run "with_standby_and_a_plain_archive" {
  command = plan
  variables {
    use_standby = true
    archive     = { kms = false, versioning = false }
  }
  assert {
    condition     = length(output.balancers["us-east-1"].targets) == 8 && output.archive.ARCHIVE_KEY == null
    error_message = "All nodes get calls, and the archive has no key."
  }
}

run "nodes_alone" {
  command = plan
  variables {
    health_check = null
    archive      = null
  }
  assert {
    condition     = length(output.balancers) == 0 && output.archive == null && output.history == null
    error_message = "What the file leaves out is not made."
  }
  assert {
    condition     = length(output.trusted_proxies["us-east-1"]) == 0
    error_message = "Without a load balancer no proxy is trusted."
  }
}

run "with_history" {
  command = plan
  variables {
    history = { after_days = 30 }
  }
  assert {
    condition     = output.history.after_days == 30 && output.history.keep_replaced_days == 35
    error_message = "The age is passed on, and the rest has its default."
  }
}

run "history_needs_whole_days" {
  command = plan
  variables {
    history = { after_days = 0.5 }
  }
  expect_failures = [var.history]
}
